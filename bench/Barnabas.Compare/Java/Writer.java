import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * One producer. At a fixed rate, each value starts with the time at which it is due, so a stalled broker is charged for every record that
 * waits. Thread-safe.
 */
final class Writer {
    private static final long MAX_OVERTIME_NS = 60_000_000_000L;

    private final Load load;
    private final int number;
    private final KafkaProducer<byte[], byte[]> producer;
    private final Callback count;

    Writer(Load load, int number) {
        this.load = load;
        this.number = number;
        producer = new KafkaProducer<>(load.shape.settings("producer."), new ByteArraySerializer(), new ByteArraySerializer());
        count = (metadata, error) -> {
            if (error != null) {
                Driver.fail(error);
            }
            load.acknowledged.increment();
        };
    }

    /** Writes a record without a due time to every partition, and waits for the acknowledgements. */
    void sweep() {
        var done = new Semaphore(0);
        for (var partition : load.shape.partitions) {
            producer.send(new ProducerRecord<>(partition.topic(), partition.partition(), null, new byte[Long.BYTES]), (metadata, error) -> {
                count.onCompletion(metadata, error);
                done.release();
            });
        }
        done.acquireUninterruptibly(load.shape.partitions.size());
    }

    void run(long maxRecords) {
        Shape shape = load.shape;
        int rate = shape.number("rate");
        int producers = shape.number("producers");
        var random = new SplittableRandom(number);

        // The producer copies a record before send returns, so the arrays can be reused.
        byte[] key = shape.has("keys", "True") ? new byte[Long.BYTES] : null;
        var value = ByteBuffer.allocate(shape.number("size"));
        random.nextBytes(value.array());
        for (long sent = 0; sent < maxRecords; sent++) {
            long nowNs = System.nanoTime();
            long dueNs = rate == 0 ? nowNs : load.startNs + (long) ((sent * producers + number) * 1e9 / rate);
            if (sent > 0 && (dueNs >= load.endNs || nowNs > load.endNs + MAX_OVERTIME_NS)) {
                break;
            }
            for (; nowNs < dueNs; nowNs = System.nanoTime()) {
                LockSupport.parkNanos(dueNs - nowNs);
            }
            if (key != null) {
                random.nextBytes(key);
            }
            String topic = shape.topics.get(random.nextInt(shape.topics.size()));
            producer.send(new ProducerRecord<>(topic, key, value.putLong(0, dueNs).array()), count);
        }
        producer.flush();
    }

    void close() {
        producer.close();
    }
}
