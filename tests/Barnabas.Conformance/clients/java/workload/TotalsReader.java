import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/** Checks the output of {@link Totals}: each record must add exactly one number of its key, which no earlier record has added. */
final class TotalsReader extends Worker {
    private final KafkaConsumer<String, String> consumer = NumberReader.createConsumer("totals-reader", "consumer", "totals");
    private final Map<String, String> totals = new HashMap<>();
    private final Numbers added = new Numbers();

    TotalsReader() {
        super("totals");
    }

    @Override
    void step() {
        for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
            String before = totals.getOrDefault(record.key(), "0 0");
            int number = (int) (Long.parseLong(record.value().split(" ")[1]) - Long.parseLong(before.split(" ")[1]));
            check(record.value().equals(Totals.add(before, number)) && number % Totals.KEYS == Integer.parseInt(record.key())
                && added.add(number), "after " + before + " came " + record);
            totals.put(record.key(), record.value());
        }
    }

    @Override
    void close() {
        consumer.close();
    }

    @Override
    boolean hasProcessed(int end) {
        return added.hasAllBelow(end);
    }
}
