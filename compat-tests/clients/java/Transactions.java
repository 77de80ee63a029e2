import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringSerializer;

/** Transactional producers that do what standard input says, a command per line; the runner's transactions_test.go has the commands. */
final class Transactions {
  static final String TARGET = "target";

  final Client client;
  final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
  final Map<String, KafkaConsumer<String, String>> copiers = new HashMap<>();

  Transactions(Client client) {
    this.client = client;
  }

  void run() throws IOException {
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = commands.readLine()) != null; ) {
      String answer;
      try {
        answer = answer(line.split(" "));
      } catch (Exception e) {
        answer = refused(e) ? "rejected" : "failed: " + String.valueOf(e).replace('\n', ' ');
      }
      System.out.println(answer);
    }
  }

  /** The producer is fenced, or the coordinator has ended its transaction. */
  static boolean refused(Throwable e) {
    return e instanceof ProducerFencedException || e instanceof InvalidProducerEpochException || e instanceof InvalidTxnStateException
        || e != null && refused(e.getCause());
  }

  String answer(String[] c) throws Exception {
    KafkaProducer<String, String> p = producers.get(c[1]);
    switch (c[0]) {
      case "open-copier":
        KafkaConsumer<String, String> copier = client.consumer(Map.of("group.id", "copiers", "isolation.level", "read_committed", "max.poll.records", 1));
        copier.subscribe(List.of(client.topic));
        copiers.put(c[1], copier);
        // fall through
      case "open":
        p = new KafkaProducer<>(client.login(Map.of("transactional.id", c[2], "transaction.timeout.ms", Integer.valueOf(c[3]))),
            new StringSerializer(), new StringSerializer());
        producers.put(c[1], p);
        p.initTransactions();
        return "ok";
      case "begin":
        p.beginTransaction();
        return "ok";
      case "write":
        p.send(new ProducerRecord<>(TARGET, c[2])).get();
        return "ok";
      case "copy":
        return copy(p, copiers.get(c[1]), Integer.parseInt(c[2]));
      case "commit":
        p.commitTransaction();
        return "ok";
      case "abort":
        p.abortTransaction();
        return "ok";
      case "leave":
        copiers.get(c[1]).close();
        return "ok";
      case "read":
        return read(c[1]);
      default:
        throw new IllegalArgumentException(c[0]);
    }
  }

  static String copy(KafkaProducer<String, String> p, KafkaConsumer<String, String> c, int n) throws Exception {
    List<String> values = new ArrayList<>();
    for (ConsumerRecord<String, String> r : Client.poll(c, n)) {
      p.send(new ProducerRecord<>(TARGET, r.value())).get();
      p.sendOffsetsToTransaction(Map.of(new TopicPartition(r.topic(), r.partition()), new OffsetAndMetadata(r.offset() + 1)), c.groupMetadata());
      values.add(r.value());
    }
    return String.join(" ", values);
  }

  String read(String last) {
    try (KafkaConsumer<String, String> c = client.consumer(Map.of("isolation.level", "read_committed", "max.poll.records", 1))) {
      c.assign(List.of(new TopicPartition(TARGET, 0)));
      c.seekToBeginning(c.assignment());
      List<String> values = new ArrayList<>();
      for (long end = System.nanoTime() + Duration.ofSeconds(40).toNanos(); !values.contains(last) && System.nanoTime() < end; ) {
        c.poll(Duration.ofMillis(500)).forEach(r -> values.add(r.value()));
      }
      return String.join(" ", values);
    }
  }
}
