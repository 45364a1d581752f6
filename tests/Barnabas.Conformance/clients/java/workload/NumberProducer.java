import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** An idempotent producer that writes 0, 1, 2, ... to the topic "numbers", about 90 each second. */
final class NumberProducer extends Worker {
    private final KafkaProducer<String, String> producer = new KafkaProducer<>(config());
    private volatile int sent;

    NumberProducer() {
        super("producer");
    }

    /** Returns the count of numbers that were passed to the producer, which is a multiple of the partition count. */
    int getSent() {
        return sent;
    }

    @Override
    void step() throws InterruptedException {
        for (int partition = 0; partition < PARTITIONS; partition++) {
            producer.send(new ProducerRecord<>("numbers", partition, "key", Integer.toString(sent + partition)), (place, error) -> {
                if (error != null)
                    fail(getName(), error);
            });
        }
        sent += PARTITIONS;
        sleep(100);
    }

    @Override
    void close() {
        producer.close();
    }

    @Override
    boolean hasProcessed(int end) {
        return sent >= end;
    }
}
