import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;

/**
 * The only member of a share group. It must receive every number, and never one whose acceptance was confirmed. An acknowledgement may
 * fail, because a new leader does not know the locks of the former one.
 */
final class ShareReader extends Worker {
    private final KafkaShareConsumer<String, String> consumer;
    private final Numbers received = new Numbers(), confirmed = new Numbers();
    private final AtomicIntegerArray confirmedEnds = new AtomicIntegerArray(PARTITIONS);

    ShareReader(String group) {
        super(group);
        consumer = new KafkaShareConsumer<>(config("group.id", group, "share.acknowledgement.mode", "explicit"));
        consumer.subscribe(List.of("numbers"));
    }

    @Override
    void step() throws InterruptedException {
        ConsumerRecords<String, String> records = consumer.poll(POLL);
        for (ConsumerRecord<String, String> record : records) {
            check(!confirmed.has(Integer.parseInt(record.value())), "delivered after its acceptance was confirmed: " + record);
            received.add(Integer.parseInt(record.value()));
            consumer.acknowledge(record);
        }
        if (records.isEmpty())
            return;
        consumer.commitSync(Duration.ofMinutes(5)).forEach((partition, error) -> {
            if (error.isPresent())
                System.err.println(getName() + " could not acknowledge " + partition + ": " + error.get());
            else
                records.records(new TopicPartition("numbers", partition.partition())).forEach(this::confirm);
        });
        sleep(POLL.toMillis());
    }

    /** Returns true if each partition has confirmed the acceptance of a number that is not below the start. */
    boolean hasConfirmedFrom(int start) {
        return IntStream.range(0, PARTITIONS).allMatch(partition -> confirmedEnds.get(partition) > start);
    }

    @Override
    void close() {
        consumer.close();
    }

    @Override
    boolean hasProcessed(int end) {
        return received.hasAllBelow(end);
    }

    private void confirm(ConsumerRecord<String, String> record) {
        int number = Integer.parseInt(record.value());
        confirmed.add(number);
        confirmedEnds.accumulateAndGet(record.partition(), number + 1, Math::max);
    }
}
