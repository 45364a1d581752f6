import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.common.TopicPartition;

/** The KEY=VALUE arguments of the command "open". Immutable. */
final class Shape {
    private final Map<String, String> values = new HashMap<>();
    final List<String> topics;
    final List<TopicPartition> partitions;

    Shape(String[] words) {
        for (int i = 1; i < words.length; i++) {
            String[] pair = words[i].split("=", 2);
            values.put(pair[0], pair[1]);
        }
        topics = IntStream.range(0, number("topics")).mapToObj(topic -> values.get("prefix") + topic).toList();
        partitions = topics.stream()
            .flatMap(topic -> IntStream.range(0, number("partitions")).mapToObj(index -> new TopicPartition(topic, index)))
            .toList();
    }

    int number(String key) {
        return Integer.parseInt(values.get(key));
    }

    boolean has(String key, String value) {
        return values.get(key).equals(value);
    }

    /** Returns the client settings whose keys have a prefix, without that prefix. */
    Map<String, Object> settings(String prefix) {
        var settings = new HashMap<String, Object>();
        values.forEach((key, value) -> {
            if (key.startsWith(prefix)) {
                settings.put(key.substring(prefix.length()), value);
            }
        });
        return settings;
    }
}
