import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.StringReader;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.CloseOptions.GroupMembershipOperation;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;

/**
 * A Kafka Streams application with a repartition topic, a RocksDB store and exactly-once processing. It groups the topic "numbers" by the
 * remainder modulo 7, and writes the running "COUNT SUM" of each remainder to the topic "totals", once for each input record.
 */
public final class Totals implements AutoCloseable {
    static final int KEYS = 7;

    private final KafkaStreams streams;

    /** Starts an instance. The settings, which semicolons separate, override the defaults of the tests. */
    Totals(String bootstrap, String stateDirectory, String settings) throws Exception {
        Properties config = new Properties();
        config.put("bootstrap.servers", bootstrap);
        config.put("application.id", "totals");
        config.put("state.dir", stateDirectory);
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("default.key.serde", Serdes.StringSerde.class.getName());
        config.put("default.value.serde", Serdes.StringSerde.class.getName());
        config.put("statestore.cache.max.bytes", "0");
        config.put("commit.interval.ms", "300");
        config.put("transaction.timeout.ms", "300000");
        config.put("replication.factor", "3");
        config.load(new StringReader(settings.replace(';', '\n')));

        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("numbers")
            .groupBy((key, number) -> Integer.toString(Integer.parseInt(number) % KEYS))
            .aggregate(() -> "0 0", (key, number, total) -> add(total, Integer.parseInt(number)), Materialized.as("store"))
            .toStream().to("totals");
        streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> {
            Worker.fail("streams", error);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
    }

    /**
     * Arguments: the bootstrap servers and the state directory. The first line of standard input starts the instance with its settings,
     * which semicolons separate. Each line is answered with "done", which shows that the instance has not failed.
     */
    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        new Totals(arguments[0], arguments[1], input.readLine());
        do {
            System.out.println("done");
        } while (input.readLine() != null);
        System.exit(0);
    }

    /** Adds a number to a "COUNT SUM". */
    static String add(String total, int number) {
        String[] parts = total.split(" ");
        return (Long.parseLong(parts[0]) + 1) + " " + (Long.parseLong(parts[1]) + number);
    }

    @Override
    public void close() {
        streams.close(CloseOptions.groupMembershipOperation(GroupMembershipOperation.LEAVE_GROUP));
    }
}
