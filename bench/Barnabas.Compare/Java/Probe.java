import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The producer and the consumer of JavaProbe.cs. It sends each line "PARTITION VALUE" of its input, and prints what happens to it. */
public final class Probe {
    private Probe() {}

    public static void main(String[] arguments) throws Exception {
        // The end of the consumer's thread would count as a pause of the broker.
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        Map<String, Object> common = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
        if (!arguments[3].isEmpty()) {
            common.putAll(Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", arguments[3]));
        }
        String topic = arguments[1];
        var settings = new HashMap<>(common);
        settings.put("group.id", arguments[2]);
        settings.put("auto.offset.reset", "earliest");
        new Thread(() -> consume(settings, topic)).start();

        var producer = new KafkaProducer<>(common, new StringSerializer(), new StringSerializer());
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            try {
                producer.send(
                        new ProducerRecord<>(topic, Integer.valueOf(words[0]), null, words[1]),
                        (metadata, error) -> System.out.println((error == null ? "acknowledged " : "failed ") + words[1]));
            } catch (KafkaException error) {
                System.out.println("failed " + words[1]);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private static void consume(Map<String, Object> settings, String topic) {
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            try {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println("read " + record.value()));
            } catch (KafkaException error) {
                // An application would log the error and poll again.
                java.util.concurrent.locks.LockSupport.parkNanos(100_000_000);
            }
        }
    }
}
