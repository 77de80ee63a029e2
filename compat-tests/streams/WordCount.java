import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;

/**
 * Counts the words of the topic "lines" into the topic "counts": bootstrap, application id, state directory, guarantee, and further
 * configs as key=value. With joins=true it also counts words by window, and lines that were joined with themselves. Ends when stdin does.
 */
public class WordCount {
    public static void main(String[] args) throws Exception {
        Properties p = new Properties();
        p.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
        p.put(StreamsConfig.APPLICATION_ID_CONFIG, args[1]);
        p.put(StreamsConfig.STATE_DIR_CONFIG, args[2]);
        p.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, args[3]);
        p.put(StreamsConfig.REPLICATION_FACTOR_CONFIG, -1);
        p.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2);
        p.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 500);
        p.put(StreamsConfig.consumerPrefix("auto.offset.reset"), "earliest");
        p.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        p.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        for (int i = 4; i < args.length; i++) p.put(args[i].split("=")[0], args[i].split("=")[1]);
        StreamsBuilder b = new StreamsBuilder();
        Produced<String, Long> counts = Produced.with(Serdes.String(), Serdes.Long());
        KStream<String, String> lines = b.stream("lines", Consumed.with(Serdes.String(), Serdes.String()));
        KGroupedStream<String, String> words = lines
            .flatMapValues(line -> Arrays.asList(line.toLowerCase().split(" ")))
            .groupBy((k, word) -> word, Grouped.as("by-word"));
        words.count(Materialized.as("counted")).toStream().to("counts", counts);
        if (p.remove("joins") != null) {
            words.windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(10), Duration.ofDays(1)))
                .count(Materialized.as("windows"))
                .toStream((k, n) -> k.key() + " at " + k.window().start() / 10_000)
                .to("counts", counts);
            lines.join(lines.repartition(), (line, same) -> same.split(" ")[0], JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(1), Duration.ofDays(1)))
                .groupBy((k, first) -> first + " joined", Grouped.as("by-first"))
                .count(Materialized.as("joined"))
                .toStream()
                .to("counts", counts);
        }
        KafkaStreams streams = new KafkaStreams(b.build(), p);
        CountDownLatch failed = new CountDownLatch(1);
        streams.setStateListener((now, before) -> {
            System.out.println("state " + now);
            if (now == KafkaStreams.State.ERROR) failed.countDown();
        });
        streams.start();
        Thread end = new Thread(() -> {
            try { while (System.in.read() >= 0) { } } catch (java.io.IOException e) { }
            failed.countDown();
        });
        end.setDaemon(true);
        end.start();
        failed.await();
        System.out.println("closed " + streams.close(Duration.ofMinutes(2)));
        System.exit(0);
    }
}
