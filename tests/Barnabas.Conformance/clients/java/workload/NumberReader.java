import java.util.List;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/** The only member of a group. It must receive each number exactly once and in the order of its partition, and commits every poll. */
final class NumberReader extends Worker {
    private final KafkaConsumer<String, String> consumer;
    private final AtomicIntegerArray next = new AtomicIntegerArray(IntStream.range(0, PARTITIONS).toArray());

    NumberReader(String group, String protocol, String topic) {
        super(group);
        consumer = createConsumer(group, protocol, topic);
    }

    static KafkaConsumer<String, String> createConsumer(String group, String protocol, String topic) {
        var config = config("group.id", group, "group.protocol", protocol, "auto.offset.reset", "earliest", "enable.auto.commit", "false",
            "isolation.level", "read_committed");
        if (protocol.equals("classic"))
            config.put("session.timeout.ms", "300000");
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(config);
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    @Override
    void step() throws InterruptedException {
        ConsumerRecords<String, String> records = consumer.poll(POLL);
        if (records.isEmpty())
            return;
        consumer.commitSync();
        for (ConsumerRecord<String, String> record : records) {
            int expected = next.getAndAdd(record.partition(), PARTITIONS);
            check(record.value().equals(Integer.toString(expected)), "expected " + expected + ", but received " + record);
        }
        sleep(POLL.toMillis());
    }

    @Override
    void close() {
        consumer.close();
    }

    @Override
    boolean hasProcessed(int end) {
        return IntStream.range(0, PARTITIONS).allMatch(partition -> next.get(partition) >= end);
    }
}
