package metrics

// id is the index of a metric in the table.
type id int

const (
	messagesIn id = iota
	bytesIn
	bytesOut
	failedProduce
	failedFetch
	replicationBytesIn
	replicationBytesOut
	requests
	requestTimes
	requestErrors
	connections
	accepted
	authenticated
	authFailed
	partitionCount
	leaderCount
	offlineReplicas
	underReplicated
	underMinISR
	atMinISR
	reassigning
	isrExpands
	isrShrinks
	followerLag
	maxLag
	lateTransactions
	logSize
	logStart
	logEnd
	dirOffline
	dirSize
	dirFree
	dirFull
	alerts
	truncatedCommitted
	uncleanable
	cleanTime
	cleanPause
	dirtiest
	flushTimes
	activeController
	activeBrokers
	fencedBrokers
	topicCount
	globalPartitions
	offlinePartitions
	preferredImbalance
	quorumLeader
	quorumEpoch
	quorumHighWatermark
	quorumEnd
	produceThrottle
	fetchThrottle
	requestThrottle
	classicGroups
	preparingGroups
	completingGroups
	stableGroups
	emptyGroups
	consumerGroups
	shareGroups
	streamsGroups
	groupOffsets
	transactions
	groupMembers
	groupOffset
	groupLag
	shareSessions
	shareEvictions
	shareAcknowledged
	shareExpired
	shareInFlight
	shareLocked
	deadLetters
	lostDeadLetters
	clientInstances
	clientsCut
	budgetUsed
	budgetLimit
	budgetRejections
	omittedSeries
	processCPU
	processMemory
	processFiles
	processStart
	goroutines
	heapBytes
	metricCount
)

// Kind is the type of a metric in Prometheus' format.
type Kind string

const (
	counter Kind = "counter"
	gauge   Kind = "gauge"
)

// Metric describes one entry of Table.
type Metric struct {
	Name   string
	Kind   Kind
	Labels string // separated by commas; "topic?" also has a series without the label, for all topics
	Help   string // the HELP text
	Source string // the equivalent JMX name in Apache Kafka, or another origin of the name
}

// Table has all metrics, in the order of the page.
var Table = [metricCount]Metric{
	messagesIn:          {"kafka_server_brokertopicmetrics_messagesin_total", counter, "topic?", "Records written by clients.", "kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec"},
	bytesIn:             {"kafka_server_brokertopicmetrics_bytesin_total", counter, "topic?", "Bytes of the records written by clients, as stored.", "kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec"},
	bytesOut:            {"kafka_server_brokertopicmetrics_bytesout_total", counter, "topic?", "Bytes of the records sent to consumers.", "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec"},
	failedProduce:       {"kafka_server_brokertopicmetrics_failedproducerequests_total", counter, "topic?", "Rejected batches, not counting retriable errors such as a leader change. A topic without any has no series.", "kafka.server:type=BrokerTopicMetrics,name=FailedProduceRequestsPerSec"},
	failedFetch:         {"kafka_server_brokertopicmetrics_failedfetchrequests_total", counter, "topic?", "Failed fetches, not counting retriable errors.", "kafka.server:type=BrokerTopicMetrics,name=FailedFetchRequestsPerSec"},
	replicationBytesIn:  {"kafka_server_brokertopicmetrics_replicationbytesin_total", counter, "", "Bytes replicated from partition leaders.", "kafka.server:type=BrokerTopicMetrics,name=ReplicationBytesInPerSec"},
	replicationBytesOut: {"kafka_server_brokertopicmetrics_replicationbytesout_total", counter, "", "Bytes sent to followers.", "kafka.server:type=BrokerTopicMetrics,name=ReplicationBytesOutPerSec"},

	requests:      {"kafka_network_requestmetrics_requests_total", counter, "request", "Requests with a response, by type.", "kafka.network:type=RequestMetrics,name=RequestsPerSec"},
	requestTimes:  {"kafka_network_requestmetrics_totaltimems", gauge, "request,quantile", "Total time of a request in milliseconds, including waits, over the last one to two minutes.", "kafka.network:type=RequestMetrics,name=TotalTimeMs"},
	requestErrors: {"kafka_network_requestmetrics_errors_total", counter, "request,error", "Errors in responses; one response can have several. NONE is not counted.", "kafka.network:type=RequestMetrics,name=ErrorsPerSec"},
	connections:   {"kafka_server_socket_server_metrics_connection_count", gauge, "listener", "Open connections.", "kafka.server:type=socket-server-metrics,connection-count"},
	accepted:      {"kafka_server_socket_server_metrics_connection_creation_total", counter, "listener", "New connections.", "kafka.server:type=socket-server-metrics,connection-creation-total"},
	authenticated: {"kafka_server_socket_server_metrics_successful_authentication_total", counter, "listener", "Connections that authenticated successfully or need no authentication.", "kafka.server:type=socket-server-metrics,successful-authentication-total"},
	authFailed:    {"kafka_server_socket_server_metrics_failed_authentication_total", counter, "listener", "Failed SASL authentications and TLS handshakes.", "kafka.server:type=socket-server-metrics,failed-authentication-total"},

	partitionCount:  {"kafka_server_replicamanager_partitioncount", gauge, "", "Partitions with a replica on this broker.", "kafka.server:type=ReplicaManager,name=PartitionCount"},
	leaderCount:     {"kafka_server_replicamanager_leadercount", gauge, "", "Partitions that this broker leads.", "kafka.server:type=ReplicaManager,name=LeaderCount"},
	offlineReplicas: {"kafka_server_replicamanager_offlinereplicacount", gauge, "", "Replicas in log directories that have failed.", "kafka.server:type=ReplicaManager,name=OfflineReplicaCount"},
	underReplicated: {"kafka_server_replicamanager_underreplicatedpartitions", gauge, "", "Partitions led by this broker whose ISR is smaller than the replica set. Should be 0.", "kafka.server:type=ReplicaManager,name=UnderReplicatedPartitions"},
	underMinISR:     {"kafka_server_replicamanager_underminisrpartitioncount", gauge, "", "Partitions led by this broker whose ISR is below min.insync.replicas, so acks=all is rejected. Should be 0.", "kafka.server:type=ReplicaManager,name=UnderMinIsrPartitionCount"},
	atMinISR:        {"kafka_server_replicamanager_atminisrpartitioncount", gauge, "", "Partitions led by this broker whose ISR is at min.insync.replicas: one more failure and acks=all is rejected.", "kafka.server:type=ReplicaManager,name=AtMinIsrPartitionCount"},
	reassigning:     {"kafka_server_replicamanager_reassigningpartitions", gauge, "", "Partitions led by this broker that are being reassigned.", "kafka.server:type=ReplicaManager,name=ReassigningPartitions"},
	isrExpands:      {"kafka_server_replicamanager_isrexpands_total", counter, "", "ISR expansions: a follower caught up.", "kafka.server:type=ReplicaManager,name=IsrExpandsPerSec"},
	isrShrinks:      {"kafka_server_replicamanager_isrshrinks_total", counter, "", "ISR shrinks: a follower fell behind.", "kafka.server:type=ReplicaManager,name=IsrShrinksPerSec"},

	followerLag:      {"kafka_server_fetcherlagmetrics_consumerlag", gauge, "topic,partition", "Lag of this follower in records, after its last fetch.", "kafka.server:type=FetcherLagMetrics,name=ConsumerLag"},
	maxLag:           {"kafka_server_replicafetchermanager_maxlag", gauge, "clientid", "Maximum lag of any follower on this broker, in records.", "kafka.server:type=ReplicaFetcherManager,name=MaxLag,clientId=Replica"},
	lateTransactions: {"kafka_server_replicamanager_partitionswithlatetransactionscount", gauge, "", "Partitions led by this broker with a transaction that is open beyond its timeout. It blocks read_committed consumers. Should be 0.", "kafka.server:type=ReplicaManager,name=PartitionsWithLateTransactionsCount"},

	logSize:            {"kafka_log_log_size", gauge, "topic,partition", "Size of a replica on disk, in bytes.", "kafka.log:type=Log,name=Size"},
	logStart:           {"kafka_log_log_logstartoffset", gauge, "topic,partition", "Log start offset: the first offset that can be read.", "kafka.log:type=Log,name=LogStartOffset"},
	logEnd:             {"kafka_log_log_logendoffset", gauge, "topic,partition", "Log end offset: the offset of the next record.", "kafka.log:type=Log,name=LogEndOffset"},
	dirOffline:         {"kafka_log_logmanager_logdirectoryoffline", gauge, "logdirectory", "1 if the log directory has failed.", "kafka.log:type=LogManager,name=LogDirectoryOffline"},
	dirSize:            {"dohle_log_directory_size_bytes", gauge, "logdirectory", "Size of the directory's file system.", "-"},
	dirFree:            {"dohle_log_directory_free_bytes", gauge, "logdirectory", "Free space of the directory's file system.", "-"},
	dirFull:            {"dohle_log_directory_full", gauge, "logdirectory", "1 while produce requests are rejected because only the reserve is free (dohle.disk.reserve.bytes).", "-"},
	alerts:             {"dohle_alert", gauge, "kind,subject", "1 for each active alert of this node, such as an offline or corrupt replica; docs/disk-failures.md lists the kinds.", "-"},
	truncatedCommitted: {"dohle_log_truncated_committed_records_total", counter, "", "Offsets that replicas have truncated below their own high watermark. The records are in quarantine.", "-"},
	uncleanable:        {"kafka_log_logcleanermanager_uncleanable_partitions_count", gauge, "", "Partitions that cannot be compacted because their log is corrupt. The broker's log names them.", "kafka.log:type=LogCleanerManager,name=uncleanable-partitions-count"},

	cleanTime:  {"kafka_log_logcleaner_max_clean_time_secs", gauge, "", "Duration of the last compaction, in seconds.", "kafka.log:type=LogCleaner,name=max-clean-time-secs"},
	cleanPause: {"kafka_log_logcleanermanager_time_since_last_run_ms", gauge, "", "Milliseconds since the cleaner last checked for a log to compact.", "kafka.log:type=LogCleanerManager,name=time-since-last-run-ms"},
	dirtiest:   {"kafka_log_logcleanermanager_max_dirty_percent", gauge, "", "Dirty ratio of the dirtiest log at the cleaner's last check.", "kafka.log:type=LogCleanerManager,name=max-dirty-percent"},
	flushTimes: {"kafka_log_logflushstats_logflushrateandtimems", gauge, "quantile", "Log flush time in milliseconds, over the last one to two minutes.", "kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs"},

	activeController:   {"kafka_controller_kafkacontroller_activecontrollercount", gauge, "", "1 on the active controller. The sum over the cluster should be 1.", "kafka.controller:type=KafkaController,name=ActiveControllerCount"},
	activeBrokers:      {"kafka_controller_kafkacontroller_activebrokercount", gauge, "", "Active (unfenced) brokers. Controllers only.", "kafka.controller:type=KafkaController,name=ActiveBrokerCount"},
	fencedBrokers:      {"kafka_controller_kafkacontroller_fencedbrokercount", gauge, "", "Fenced brokers. Controllers only.", "kafka.controller:type=KafkaController,name=FencedBrokerCount"},
	topicCount:         {"kafka_controller_kafkacontroller_globaltopiccount", gauge, "", "Topics in the cluster. Controllers only.", "kafka.controller:type=KafkaController,name=GlobalTopicCount"},
	globalPartitions:   {"kafka_controller_kafkacontroller_globalpartitioncount", gauge, "", "Partitions in the cluster. Controllers only.", "kafka.controller:type=KafkaController,name=GlobalPartitionCount"},
	offlinePartitions:  {"kafka_controller_kafkacontroller_offlinepartitionscount", gauge, "", "Partitions without a leader. Should be 0. Controllers only.", "kafka.controller:type=KafkaController,name=OfflinePartitionsCount"},
	preferredImbalance: {"kafka_controller_kafkacontroller_preferredreplicaimbalancecount", gauge, "", "Partitions whose leader is not the preferred replica. Controllers only.", "kafka.controller:type=KafkaController,name=PreferredReplicaImbalanceCount"},

	quorumLeader:        {"kafka_server_raftmetrics_current_leader", gauge, "", "Id of the active controller, -1 if none is known.", "kafka.server:type=raft-metrics,current-leader"},
	quorumEpoch:         {"kafka_server_raftmetrics_current_epoch", gauge, "", "Epoch of the metadata quorum; it increases with each election.", "kafka.server:type=raft-metrics,current-epoch"},
	quorumHighWatermark: {"kafka_server_raftmetrics_high_watermark", gauge, "", "High watermark of the metadata log, as known to this node.", "kafka.server:type=raft-metrics,high-watermark"},
	quorumEnd:           {"kafka_server_raftmetrics_log_end_offset", gauge, "", "Log end offset of this node's metadata log.", "kafka.server:type=raft-metrics,log-end-offset"},

	produceThrottle: {"kafka_server_produce_throttle_time", gauge, "user,client_id", "Throttle time of a producer that exceeds its quota, in milliseconds. Only the 500 highest are shown.", "kafka.server:type=Produce,throttle-time"},
	fetchThrottle:   {"kafka_server_fetch_throttle_time", gauge, "user,client_id", "Throttle time of a consumer that exceeds its quota, in milliseconds. Only the 500 highest are shown.", "kafka.server:type=Fetch,throttle-time"},
	requestThrottle: {"kafka_server_request_throttle_time", gauge, "user,client_id", "Throttle time of a client that exceeds its request quota, in milliseconds. Only the 500 highest are shown.", "kafka.server:type=Request,throttle-time"},

	classicGroups:    {"kafka_coordinator_group_groupmetadatamanager_numgroups", gauge, "", "Classic groups that this broker coordinates.", "kafka.coordinator.group:type=GroupMetadataManager,name=NumGroups"},
	preparingGroups:  {"kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance", gauge, "", "Classic groups in PreparingRebalance: waiting for their members to join.", "kafka.coordinator.group:type=GroupMetadataManager,name=NumGroupsPreparingRebalance"},
	completingGroups: {"kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance", gauge, "", "Classic groups in CompletingRebalance: waiting for their leader's assignment.", "kafka.coordinator.group:type=GroupMetadataManager,name=NumGroupsCompletingRebalance"},
	stableGroups:     {"kafka_coordinator_group_groupmetadatamanager_numgroupsstable", gauge, "", "Classic groups in the Stable state.", "kafka.coordinator.group:type=GroupMetadataManager,name=NumGroupsStable"},
	emptyGroups:      {"kafka_coordinator_group_groupmetadatamanager_numgroupsempty", gauge, "", "Classic groups without members.", "kafka.coordinator.group:type=GroupMetadataManager,name=NumGroupsEmpty"},
	consumerGroups:   {"kafka_server_group_coordinator_metrics_consumer_group_count", gauge, "state", "Consumer groups (KIP-848) that this broker coordinates.", "kafka.server:type=group-coordinator-metrics,consumer-group-count"},
	shareGroups:      {"kafka_server_group_coordinator_metrics_share_group_count", gauge, "state", "Share groups (KIP-932) that this broker coordinates.", "kafka.server:type=group-coordinator-metrics,share-group-count"},
	streamsGroups:    {"kafka_server_group_coordinator_metrics_streams_group_count", gauge, "state", "Streams groups (KIP-1071) that this broker coordinates.", "kafka.server:type=group-coordinator-metrics,streams-group-count"},
	groupOffsets:     {"kafka_coordinator_group_groupmetadatamanager_numoffsets", gauge, "", "Committed offsets of all groups that this broker coordinates.", "kafka.coordinator.group:type=GroupMetadataManager,name=NumOffsets"},
	transactions:     {"dohle_transactions", gauge, "state", "Transactional ids that this broker coordinates. Ongoing ones have an open transaction.", "-"},

	groupMembers: {"kafka_consumergroup_members", gauge, "consumergroup", "Members of a group that this broker coordinates.", "kafka_exporter"},
	groupOffset:  {"kafka_consumergroup_current_offset", gauge, "consumergroup,topic,partition", "Committed offset of the group.", "kafka_exporter"},
	groupLag:     {"kafka_consumergroup_lag", gauge, "consumergroup,topic,partition", "Lag of the group: records after its committed offset; for a share group, records that are not finally acknowledged.", "kafka_exporter"},

	shareSessions:     {"kafka_server_sharesessioncache_sharesessionscount", gauge, "", "Members of share groups that fetch from this broker.", "kafka.server:type=ShareSessionCache,name=ShareSessionsCount"},
	shareEvictions:    {"kafka_server_sharesessioncache_sharesessionevictions_total", counter, "", "Share sessions evicted because their connection closed.", "kafka.server:type=ShareSessionCache,name=ShareSessionEvictionsPerSec"},
	shareAcknowledged: {"kafka_server_sharegroupmetrics_recordacknowledgements_total", counter, "ackType", "Records that members have accepted, released, rejected or renewed.", "kafka.server:type=ShareGroupMetrics,name=RecordAcknowledgementsPerSec"},
	shareExpired:      {"dohle_share_expired_locks_total", counter, "", "Records that a member did not acknowledge in time.", "-"},
	shareInFlight:     {"kafka_server_sharepartitionmetrics_inflightmessagecount", gauge, "group,topic,partition", "Offsets from the group's first unfinished record to the last delivered. At share.partition.max.record.locks no new ones are delivered.", "kafka.server:type=SharePartitionMetrics,name=InFlightMessageCount"},
	shareLocked:       {"dohle_share_locked_records", gauge, "group,topic,partition", "In-flight records that are locked by a member.", "-"},
	deadLetters:       {"dohle_share_dead_letters_total", counter, "", "Dead letters that this broker has written.", "-"},
	lostDeadLetters:   {"dohle_share_dead_letters_failed_total", counter, "", "Records archived without a dead letter, because the group's dead-letter topic cannot be used.", "-"},

	clientInstances: {"kafka_server_client_metrics_instance_count", gauge, "", "Client instances that push metrics or request their subscriptions.", "kafka.server:type=client-metrics,instance-count"},
	clientsCut:      {"dohle_client_metrics_cut", gauge, "", "Clients with series that were dropped because they are too many or too long.", "-"},

	budgetUsed:       {"dohle_budget_used_bytes", gauge, "budget", "Estimated memory of one kind of client state. Metadata counts on the active controller.", "-"},
	budgetLimit:      {"dohle_budget_limit_bytes", gauge, "budget", "Limit of the memory budget. One principal can use three quarters.", "-"},
	budgetRejections: {"dohle_budget_rejections_total", counter, "budget", "Allocations that the memory budget rejected. Should be 0.", "-"},
	omittedSeries:    {"dohle_metrics_omitted_series", gauge, "", "Series of topics and groups that were omitted because the memory budget named http is used up. Should be 0.", "-"},

	processCPU:    {"process_cpu_seconds_total", counter, "", "CPU time of the process. Linux only.", "Prometheus' usual name"},
	processMemory: {"process_resident_memory_bytes", gauge, "", "Resident memory of the process. Linux only.", "Prometheus' usual name"},
	processFiles:  {"process_open_fds", gauge, "", "Open file descriptors. Linux only.", "Prometheus' usual name"},
	processStart:  {"process_start_time_seconds", gauge, "", "Start time of the process, in Unix seconds. Linux only.", "Prometheus' usual name"},
	goroutines:    {"go_goroutines", gauge, "", "Goroutines.", "Prometheus' usual name"},
	heapBytes:     {"go_memstats_heap_inuse_bytes", gauge, "", "Heap memory in use.", "Prometheus' usual name"},
}
