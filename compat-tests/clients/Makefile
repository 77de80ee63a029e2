# The stock clients, each from its own registry, into git-ignored folders: make clients in the root, or one language here.
SHELL := /bin/bash
JAVA_CLIENTS := 4.4.0 3.9.2 2.8.2
CKJS := node_modules/@confluentinc/kafka-javascript

all: kcat java python node node-confluent go go-confluent rust

kcat:
	@command -v kcat >/dev/null || { echo "kcat is not on the PATH: apt-get install kcat" >&2; exit 1; }

java: java/build/.ready
java/build/.ready: java/pom.xml $(wildcard java/*.java)
	@command -v mvn >/dev/null || { echo "Maven (mvn) is not on the PATH: it brings the Java clients" >&2; exit 1; }
	for v in $(JAVA_CLIENTS); do \
	  mkdir -p java/build/$$v && \
	  mvn -q -B -f java/pom.xml -Dkafka.version=$$v dependency:build-classpath -Dmdep.outputFile=build/$$v/classpath.txt && \
	  javac -Xlint:-options -d java/build/$$v -cp "$$(cat java/build/$$v/classpath.txt)" java/*.java || exit 1; done
	touch $@

python: python/.venv/.ready
python/.venv/.ready: python/requirements.txt
	python3 -m venv python/.venv
	python/.venv/bin/pip install -q --disable-pip-version-check --no-deps -r python/requirements.txt
	touch $@

node: node/node_modules/.ready
node/node_modules/.ready: node/package.json node/package-lock.json
	cd node && npm ci --ignore-scripts --no-audit --no-fund --loglevel error
	touch $@

# Its prebuilt binary comes from no registry, so the package builds what it carries, with the machine's libcurl and OpenSSL.
# With more than one job its build asks for config.h before it has made it.
node-confluent: node/$(CKJS)/.ready
node/$(CKJS)/.ready: node/node_modules/.ready
	@test -e /usr/include/curl/curl.h -o -e /usr/include/x86_64-linux-gnu/curl/curl.h || { echo "libcurl's headers are not there: apt-get install libcurl4-openssl-dev" >&2; exit 1; }
	cd node/$(CKJS) && JOBS=1 CKJS_LINKING=dynamic MAKEFLAGS= npx node-pre-gyp install --build-from-source=@confluentinc/kafka-javascript --nodedir=/usr >build.log 2>&1 || { tail -20 build.log; exit 1; }
	touch $@

go:
	cd go && CGO_ENABLED=0 go build -o bin/pure ./pure

go-confluent:
	cd go && CGO_ENABLED=1 go build -o bin/confluent ./confluent

rust: rust/target/.ready
rust/target/.ready: rust/Cargo.toml rust/Cargo.lock $(wildcard rust/src/*.rs)
	cd rust && cargo build -q --release --locked
	touch $@

.PHONY: all kcat java python node node-confluent go go-confluent rust
