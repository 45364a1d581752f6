import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Copies the topic "numbers" to "copies" in transactions that include its offsets. It aborts every third transaction and then resumes at
 * the group's committed offsets, so a lost or stale offset, or a visible aborted record, shows in the copy.
 */
final class NumberCopier extends Worker {
    private final KafkaConsumer<String, String> consumer = NumberReader.createConsumer("copier", "consumer", "numbers");
    private final KafkaProducer<String, String> producer =
        new KafkaProducer<>(config("transactional.id", "copier", "transaction.timeout.ms", "300000"));
    private int transactions;

    NumberCopier() {
        super("copier");
    }

    @Override
    void step() throws InterruptedException {
        ConsumerRecords<String, String> records = consumer.poll(POLL);
        if (records.isEmpty())
            return;
        if (transactions++ == 0)
            producer.initTransactions();
        producer.beginTransaction();
        for (ConsumerRecord<String, String> record : records)
            producer.send(new ProducerRecord<>("copies", record.partition(), record.key(), record.value()));
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        producer.flush();

        // The pause keeps a transaction open almost all the time, and therefore while a node stops.
        sleep(POLL.toMillis());
        if (transactions % 3 != 0) {
            producer.commitTransaction();
            return;
        }
        producer.abortTransaction();
        var committed = consumer.committed(consumer.assignment());
        for (var partition : consumer.assignment())
            consumer.seek(partition, committed.get(partition) == null ? 0 : committed.get(partition).offset());
    }

    @Override
    void close() {
        producer.close();
        consumer.close();
    }

    /** The reader of the copy shows the progress. */
    @Override
    boolean hasProcessed(int end) {
        return true;
    }
}
