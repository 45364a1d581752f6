import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** One consumer. Owned by its thread; the main thread reads the volatile fields. */
final class Reader implements Runnable {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final ByteArrayDeserializer BYTES = new ByteArrayDeserializer();

    /** The number of partitions that the consumer is known to read. */
    volatile int assigned;
    volatile boolean isWaiting;

    private final Load load;
    private final Map<String, Object> settings;

    Reader(Load load) {
        this.load = load;
        settings = load.shape.settings("consumer.");
    }

    @Override
    public void run() {
        try {
            if (load.shape.has("reading", "Group")) {
                readInGroup();
            } else if (load.shape.has("reading", "Share")) {
                readInShareGroup();
            } else {
                readBacklog();
            }
        } catch (InterruptedException error) {
            Driver.fail(error);
        }
    }

    private void readInGroup() {
        try (var consumer = new KafkaConsumer<>(settings, BYTES, BYTES)) {
            consumer.subscribe(load.shape.topics);
            while (!load.isClosed) {
                var records = consumer.poll(POLL);
                long nowNs = System.nanoTime();
                for (var record : records) {
                    long dueNs = ByteBuffer.wrap(record.value()).getLong();
                    if (dueNs != 0) {
                        load.latenciesUs.recordValue((nowNs - dueNs) / 1000);
                    }
                }
                load.received.add(records.count());
                if (load.started.getCount() > 0) {
                    // The consumer would skip records that are written before it has found the end of the log.
                    consumer.assignment().forEach(consumer::position);
                    assigned = consumer.assignment().size();
                }
            }
        }
    }

    private void readInShareGroup() throws InterruptedException {
        try (var consumer = new KafkaShareConsumer<>(settings, BYTES, BYTES)) {
            consumer.subscribe(load.shape.topics);
            while (!load.isClosed) {
                if (load.isPaused && !isWaiting) {
                    isWaiting = true;
                    load.started.await();
                }
                var records = consumer.poll(POLL);

                // A repeated delivery is no progress.
                int first = 0;
                for (var record : records) {
                    first += record.deliveryCount().orElseThrow() == 1 ? 1 : 0;
                }
                load.received.add(first);
                if (first > 0 && !isWaiting) {
                    // The pause leaves records for the members that have not received any.
                    assigned = records.partitions().size();
                    Thread.sleep(POLL.toMillis());
                }
            }
        }
    }

    private void readBacklog() throws InterruptedException {
        try (var consumer = new KafkaConsumer<>(settings, BYTES, BYTES)) {
            var partitions = load.shape.partitions;
            consumer.assign(partitions);
            long total = consumer.endOffsets(partitions).values().stream().mapToLong(Long::longValue).sum();
            assigned = partitions.size();
            load.started.await();
            while (!load.isClosed) {
                partitions.forEach(partition -> consumer.seek(partition, 0));
                for (long read = 0; read < total && !load.isClosed; ) {
                    int count = consumer.poll(POLL).count();
                    read += count;
                    load.received.add(count);
                }
                if (load.shape.has("reading", "Backlog")) {
                    return;
                }
            }
        }
    }
}
