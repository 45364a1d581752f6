import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Usage: Logins.java WAYS, a list in JSON of the ways into a broker.
 * Goes each of them with Kafka's own client, writes a record and reads it, and is refused with a wrong password; exits 1 with what went wrong.
 * Where sessions are brief, it writes until it has logged in again on an open connection.
 */
public final class Logins {
    public static void main(String[] arguments) throws Exception {
        JsonNode ways = new ObjectMapper().readTree(arguments[0]);
        var threads = Executors.newCachedThreadPool();
        List<Future<?>> ends = new ArrayList<>();
        for (JsonNode way : ways)
            ends.add(threads.submit(() -> go(way)));
        int code = 0;
        for (int i = 0; i < ends.size(); i++) {
            try {
                ends.get(i).get();
            } catch (ExecutionException failed) {
                System.err.println(ways.get(i).get("name").asText() + ": " + failed.getCause());
                code = 1;
            }
        }
        System.exit(code);
    }

    private static Void go(JsonNode way) throws Exception {
        String name = way.get("name").asText(), topic = way.get("topic").asText();
        Map<String, Object> settings = settings(way, way.path("password").asText());
        long offset;
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            while (way.get("isBrief").asBoolean() && reauthentications(producer) == 0)
                producer.send(new ProducerRecord<>(topic, "before")).get();
            offset = producer.send(new ProducerRecord<>(topic, name)).get().offset();
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            consumer.seek(new TopicPartition(topic, 0), offset);
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofMinutes(5));
            if (!records.iterator().next().value().equals(name))
                throw new IllegalStateException("read " + records.iterator().next());
        }
        if (way.has("password")) {
            try (Admin stranger = Admin.create(settings(way, "wrong"))) {
                stranger.describeCluster().clusterId().get();
                throw new IllegalStateException("a wrong password was taken");
            } catch (ExecutionException refused) {
                if (!(refused.getCause() instanceof SaslAuthenticationException))
                    throw refused;
            }
        }
        return null;
    }

    private static double reauthentications(KafkaProducer<?, ?> producer) {
        return producer.metrics().values().stream().filter(metric -> metric.metricName().name().equals("successful-reauthentication-total"))
            .mapToDouble(metric -> (double) metric.metricValue()).sum();
    }

    private static Map<String, Object> settings(JsonNode way, String password) {
        Map<String, Object> settings = new HashMap<>(Map.of(
            "bootstrap.servers", way.get("bootstrap").asText(), "linger.ms", 100, "default.api.timeout.ms", 300_000, "max.block.ms", 300_000,
            "security.protocol", (way.has("mechanism") ? "SASL_" : "") + (way.has("authority") ? "SSL" : "PLAINTEXT")));
        if (way.has("authority"))
            settings.putAll(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", way.get("authority").asText()));
        if (way.has("certificate"))
            settings.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", way.get("certificate").asText()));
        if (way.has("mechanism")) {
            String mechanism = way.get("mechanism").asText();
            String module = way.has("token") ? "oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"dave\";"
                : (mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule") + " required username=\"" + way.get("user").asText()
                    + "\" password=\"" + password.replace("\\", "\\\\").replace("\"", "\\\"") + "\";";
            settings.putAll(Map.of("sasl.mechanism", mechanism, "sasl.jaas.config", "org.apache.kafka.common.security." + module));
        }
        return settings;
    }
}
