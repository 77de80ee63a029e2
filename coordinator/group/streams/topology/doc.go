// Package topology derives the tasks and the internal topics of a Kafka Streams application from its topology (KIP-1071).
//
// A topology consists of subtopologies. Each reads source topics, which the user creates, and repartition topics, which other
// subtopologies write; it keeps its state in changelog topics. Repartition and changelog topics are the internal ones.
// Topology is what members send and the log keeps. Configure combines it with the topics of the cluster:
//
//  1. A repartition topic without a fixed number of partitions has as many as the largest input of the subtopology that writes it.
//  2. Topics that are joined (a copartition group) must have equally many. Repartition topics adapt to the others.
//  3. A subtopology has one task, and each of its changelog topics one partition, for each partition of its largest input.
//
// Everything here is a pure function of its arguments.
package topology
