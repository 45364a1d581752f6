import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** One client of the workload, on its own thread. Any exception of a client, and any wrong record, ends the process with exit code 1. */
abstract class Worker extends Thread {
    /** The partition count of the topic "numbers". A number is in the partition that equals its remainder. */
    static final int PARTITIONS = 9;
    static final Duration POLL = Duration.ofMillis(200);
    static String bootstrap;

    private volatile boolean stopping;

    Worker(String name) {
        super(name);
    }

    /** Polls or sends once. */
    abstract void step() throws Exception;

    abstract void close();

    /** Returns true if the client has processed all numbers below the end. */
    abstract boolean hasProcessed(int end);

    @Override
    public final void run() {
        try {
            while (!stopping)
                step();
            close();
        } catch (Throwable error) {
            fail(getName(), error);
        }
    }

    final void requestStop() {
        stopping = true;
    }

    /** Returns the settings of a client. Its timeouts exceed any stall of the host, so that only a broker's fault can fail it. */
    static Map<String, Object> config(String... keysAndValues) {
        Map<String, Object> config = new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap, "default.api.timeout.ms", "300000", "max.block.ms", "300000", "delivery.timeout.ms", "300000",
            "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class,
            "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
        for (int i = 0; i < keysAndValues.length; i += 2)
            config.put(keysAndValues[i], keysAndValues[i + 1]);
        return config;
    }

    static void check(boolean condition, String problem) {
        if (!condition)
            throw new AssertionError(problem);
    }

    static void fail(String client, Throwable error) {
        System.err.println("FAILED: " + client);
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
