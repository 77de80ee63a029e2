// Package kafkatools has the commands of Apache Kafka's and Confluent's images that health checks and init containers
// call: kafka-topics, kafka-console-producer, cub and the others in Table. Package main runs one when the binary is called
// by its name, with or without .sh; the image has the links.
//
// Options, standard output and exit codes are those of Apache Kafka 4.4.0. An option that a tool does not list in Table
// is an error. Errors are one line without a stack trace. As in Java, a tool waits for a cluster that is still starting,
// for default.api.timeout.ms. Unlike Kafka's tools, they quote names and values that have control characters; only the records of
// kafka-console-consumer reach a pipe or a file unchanged.
//
// testdata/transcript.txt has the output of Apache Kafka's tools; a slow test in compat-tests records and checks it.
// The package starts no goroutines of its own and does nothing when the process starts.
package kafkatools
