import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * An idempotent producer that sends one record for each input line "KEY VALUE HEADER=VALUE ...", and prints "failed VALUE REASON" for each
 * record that fails. For an empty line, it waits for all responses and prints "flushed". The arguments are the brokers and the topic.
 */
public class LineProducer {
    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", args[0], "enable.idempotence", true, "compression.type", "lz4", "delivery.timeout.ms", 300_000,
            "max.block.ms", 300_000);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String line; (line = input.readLine()) != null; ) {
                if (line.isEmpty()) {
                    producer.flush();
                    System.out.println("flushed");
                    continue;
                }

                var words = line.split(" ");
                var record = new ProducerRecord<>(args[1], words[0], words[1]);
                for (int i = 2; i < words.length; i++) {
                    var header = words[i].split("=", 2);
                    record.headers().add(header[0], header[1].getBytes(StandardCharsets.UTF_8));
                }

                producer.send(record, (metadata, error) -> {
                    if (error != null) {
                        System.out.println("failed " + words[1] + " " + error);
                    }
                });
            }
        }
    }
}
