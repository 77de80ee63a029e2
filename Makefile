# `make` lists the targets.
.DEFAULT_GOAL := help
SHELL         := /bin/bash
GO            ?= go
GOLANGCI      := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
BENCHSTAT     := golang.org/x/perf/cmd/benchstat@latest
VERSION       ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
# The binary, the linter and the tests use the same compiler options, so that each package is compiled only once.
STATIC        := CGO_ENABLED=0 GOFLAGS='$(strip $(shell $(GO) env GOFLAGS) -trimpath)'
BUILD         := $(STATIC) $(GO) build -ldflags "-s -w -X main.version=$(VERSION)"
# storage is named first because its tests take longest.
PKG           ?= ./storage ./...
# The packages in which -short leaves something out.
LONG_PKG       = $(shell grep -lE 'testing\.Short|inject\.Check' $$($(GO) list -f '{{.Dir}}/*_test.go' ./...) 2>/dev/null | xargs -n1 dirname | sort -ru)
KAFKA         := DOHLE_KAFKA_CP=$(CURDIR)/compat-tests/kafka/classpath.txt KAFKA_CLASSPATH=$(CURDIR)/compat-tests/kafka/classpath.txt
COMPAT        := cd compat-tests && $(STATIC) $(GO) run ./cmd/compat
# The suites of compat-tests run one at a time: they have time limits, and share downloads and ports.
COMPAT_TEST   := $(GO) test -count 1 -p 1 -v
FUZZTIME      ?= 30s

help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

run: build ## build and start a broker on localhost:9092, no configuration
	./bin/dohle dev --port 9092

build: ## leave one static binary at bin/dohle
	$(BUILD) -o bin/dohle ./cmd/dohle

test: ## all but the long tests, and a comparison with Apache Kafka's recorded responses; needs only Go (PKG=./storage: one package)
	$(STATIC) $(GO) test -short $(PKG)
	$(if $(filter file,$(origin PKG)),cd compat-tests && $(STATIC) $(GO) test -short ./cmd/compat ./cmd/compare ./oracle ./scenario ./wire ./generate ./node)

# The race detector leaves out the root package, whose tests only read the source.
test-long: ## the long tests (exhaustive crashes, simulations, injected bugs), then the others with the race detector; needs a C compiler
	$(STATIC) $(GO) test -timeout 30m $(LONG_PKG)
	cd compat-tests && $(STATIC) $(GO) test -run Deviation ./cmd/compat
	$(GO) test -race -short -timeout 30m ./storage $$($(GO) list ./... | tail -n +2)

lint: ## golangci-lint, gofmt, and go vet
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "gofmt would change:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(STATIC) $(GO) vet ./...
	$(STATIC) $(GO) run $(GOLANGCI) run

vulnerabilities: ## known vulnerabilities of the dependencies and of Go itself; asks vuln.go.dev
	$(GO) run golang.org/x/vuln/cmd/govulncheck@latest ./...

systems: ## go vet for Windows, macOS and FreeBSD, and the tests of everything on disk under the rules of Windows for files
	for s in windows darwin freebsd; do GOOS=$$s $(GO) vet -trimpath ./... || exit 1; done
	$(GO) test -tags windowsrules -skip EveryInjected ./internal/vfs ./storage ./controller/quorum ./broker/replica ./broker

compat: build compat-tests/kafka/classpath.txt ## the same requests to Apache Kafka and Dohle; stock clients and Kafka's tools (RUN=Test…, ONLY='scenarios/*', LONG=1, SEED=n)
	$(if $(RUN),,$(KAFKA) $(STATIC) $(GO) test -count 1 -run 'Kafka|Generated|Current' ./controller/quorum ./cmd/gen/messages ./security/acl)
	$(if $(RUN),,$(COMPAT) run -a kafka -b dohle -generate $(if $(LONG),20000,5000) -seed $(or $(SEED),1) $(if $(ONLY),-only '$(ONLY)') -report report)
	cd compat-tests && set -o pipefail && export COMPAT_PAIR=$(if $(LONG),10000) && \
	  run() { $(COMPAT_TEST) -timeout $(if $(LONG),90m,60m) $(if $(RUN),-run '$(RUN)') "$$@" 2>&1 | { grep --line-buffered -vE '^(=== |PASS$$|\? )|no tests to run' || true; }; } && \
	  { run $(if $(LONG)$(RUN),$$($(GO) list ./... | grep -v /suites/),./clients); status=$$?; $(STATIC) run ./suites/...; exit $$(($$? | status)); }

kafka: ## download Apache Kafka and create compat-tests/kafka/bin with its shell tools
	$(COMPAT) kafka install

oracle: compat-tests/kafka/classpath.txt ## compare the recorded responses with a real Kafka (UPDATE=1 records them again)
	$(COMPAT) $(if $(UPDATE),record,replay -b kafka) $(if $(ONLY),-only '$(ONLY)')
	$(if $(ONLY),,$(COMPAT) $(if $(UPDATE),record,replay -b kafka) -scenarios scenarios/access -golden golden/access -config scenarios/access/server.properties)
	$(if $(ONLY),,$(COMPAT) $(if $(UPDATE),record,replay -b kafka) -scenarios scenarios/unstable -golden golden/unstable -config scenarios/unstable/server.properties)

.PHONY: budgets degraded
degraded: build ## compare three nodes, of which one is stopped, killed or unregistered, with Kafka's recorded responses (UPDATE=1 records them)
	$(COMPAT) $(if $(UPDATE),record,replay) -nodes 3 -scenarios scenarios/degraded -golden golden/degraded -config scenarios/degraded/server.properties

compatibility: build ## write COMPATIBILITY.md from the scenarios and their results
	$(COMPAT) page

.PHONY: budgets packages
packages: build ## build the Python, npm, Maven and Go packages, install each in a new folder, and test with it there
	cd compat-tests && PACKAGES=1 $(GO) test -count 1 -v ./packages

clients: ## install the stock clients of compat-tests/clients, each from its own registry
	$(MAKE) -C compat-tests/clients

ecosystem: build compat-tests/kafka/classpath.txt ## Kafka Connect, MirrorMaker, Debezium, Spark, Flink and Spring on Apache Kafka and on Dohle (UPDATE=1 writes the README's table)
	cd compat-tests && $(COMPAT_TEST) -timeout 60m -run TestEcosystem ./suites/ecosystem $(if $(UPDATE),-update)

sweep: ## crash a node at every change of its disks, by kill and by power failure, and fill the disk at every write (SEED=n)
	DOHLE_SWEEP=all DOHLE_SEED=$(or $(SEED),1) $(GO) test -count 1 -run 'TestACrashAtAnyOperationIsSurvived|TestAFullDiskAtAnyOperation' ./broker ./storage

sim: ## the simulations of the quorum, of partitions, of transactions, and of disks (SEEDS=n, first SEED=n)
	$(STATIC) $(GO) test -count 1 -run 'TestSimulatedQuorum|TestReplicas|TestTransactions|TestDisks' -timeout 0 ./controller/quorum ./internal/sim -seeds $(or $(SEEDS),5000) -seed $(or $(SEED),1)

disks: ## the simulation of failing disks alone (SEEDS=n, first SEED=n, FLAGS='-lines 500' or -keep-going or -faults a,b)
	$(GO) test -count 1 -run TestDisks -timeout 0 -v ./internal/sim -seeds $(or $(SEEDS),5000) -seed $(or $(SEED),1) $(FLAGS)

console: ## every page of the console in a real browser, light and dark, wide and narrow: pictures in PICTURES (needs chromium)
	mkdir -p $(or $(PICTURES),pictures) && PICTURES=$(abspath $(or $(PICTURES),pictures)) $(GO) test -count 1 -run TestEveryPageInABrowser -v ./console

groups: ## the group coordinator with many things at once, on logs that fail and move away (SEEDS=n, first SEED=n)
	$(GO) test -race -count 1 -run TestConcurrentOperations -timeout 60m ./coordinator/group -seeds $(or $(SEEDS),200) -seed $(or $(SEED),1)

compaction: ## the compaction model: random logs, cleaned and crashed, against a model in memory (SEEDS=n, first SEED=n)
	$(GO) test -count 1 -run TestCompactionModel -timeout 60m -v ./storage -seeds $(or $(SEEDS),1000) -seed $(or $(SEED),1)

histories: ## one log driven from many goroutines, its history checked, with the race detector (SEEDS=n, first SEED=n)
	$(GO) test -race -count 1 -run TestHistories -timeout 60m ./storage -histories $(or $(SEEDS),1000) -first-history $(or $(SEED),1)

chaos: build ## kill and suspend the brokers of a cluster under load, and under transactions (KILLS=n, SEED=n; BROKER=kafka or mixed)
	cd compat-tests && KILLS=$(or $(KILLS),100) $(COMPAT_TEST) -timeout 60m -run 'ClusterFaults|TestTransactionsStayWhole' ./suites/cluster ./suites/security ./suites/transactions

incidents: build ## lost, restored, corrupt and hung disks on clusters of real processes (RUN=TestIncident…; hung disks need root)
	cd compat-tests && $(COMPAT_TEST) -timeout 60m -run '$(or $(RUN),^TestIncident)' ./suites/incidents ./suites/manual

budgets: build ## one principal fills every memory budget of a node with 256 MB; another keeps working, and the node restarts
	cd compat-tests && LONG=1 $(COMPAT_TEST) -timeout 30m ./budgets

shares: build ## kill and pause the members and brokers of a share group, and check its history (EPISODES=n, SEED=n; BROKER=kafka or mixed)
	cd compat-tests && EPISODES=$(or $(EPISODES),60) $(COMPAT_TEST) -timeout 60m -run TestShareGroupsUnderFaults ./suites/share

rolling: build ## replace the brokers of a cluster under load one by one, from EARLIER=a-binary to this build and back
	cd compat-tests && EARLIER=$(abspath $(EARLIER)) $(COMPAT_TEST) -timeout 20m -run TestRollingUpgradeAndRollback ./suites/cluster

kills: build ## 60 kills under load (KILLS=n, SEED=n)
	cd compat-tests && KILLS=$(or $(KILLS),60) $(COMPAT_TEST) -timeout 30m -run TestKills ./suites/cluster

stress: build compat-tests/kafka/classpath.txt ## many stock clients at once; no record may be lost or duplicated (STRESS=30m, BROKER=kafka, SEED=n)
	cd compat-tests && STRESS=$(or $(STRESS),1m) BROKER=$(BROKER) SEED=$(SEED) $(GO) test -count 1 -timeout 0 -run TestManyClientsAtOnce -v ./stress

generate: compat-tests/kafka/classpath.txt ## tables and codecs from Apache Kafka's own schemas and config definitions
	$(GO) run ./cmd/gen/messages -classpath compat-tests/kafka/classpath.txt
	$(GO) run ./cmd/gen/configs
	$(GO) run ./cmd/gen/clients

compat-tests/kafka/classpath.txt: compat-tests/kafka/pom.xml
	mvn -q -B -f compat-tests/kafka/pom.xml dependency:build-classpath -Dmdep.outputFile=classpath.txt

image: build ## the container image, started as Testcontainers' modules do (needs root)
	cd packaging && $(GO) test -count 1 ./image

keep-directory: ## write a log directory by VERSION=v1.2.3, which every later release must obey, to dohletest/testdata/releases
	$(GO) test -count 1 -run TestDirectoriesOfEarlierReleasesAreObeyed ./dohletest -release '$(VERSION)'

release: ## the files of a release in dist/ that the installed tools allow, for VERSION=v1.2.3 (SYSTEMS=linux/amd64,…; COMPLETE=1: all or fail)
	cd packaging && $(GO) run . -version '$(VERSION)' -systems '$(SYSTEMS)' -out $(CURDIR)/dist $(if $(COMPLETE),-complete)

.PHONY: compare
compare: build compat-tests/kafka/classpath.txt ## start time, memory, throughput, latency and failover of Dohle and Apache Kafka, in four minutes (UPDATE=1 writes the README's table)
	cd compat-tests && $(GO) run ./cmd/compare $(if $(UPDATE),-update ../README.md) $(FLAGS)

bench: ## benchmarks of both data paths, as benchstat reads them
	$(GO) test -run '^$$' -bench . -benchmem -count $(or $(COUNT),1) $(PKG)

fuzz: ## every fuzz target for FUZZTIME (30s each)
	@for p in $$($(GO) list ./...); do for f in $$($(GO) test -list '^Fuzz' $$p | grep '^Fuzz'); do \
	  echo "$$p $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$p || exit 1; done; done

.PHONY: budgets incidents shares chaos clients console ecosystem help run build image keep-directory rolling release test test-long lint systems bench fuzz compat kafka oracle compatibility sweep sim disks groups compaction histories kills stress generate
