import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.MessageUtil;

/**
 * Checks encoded messages against Kafka's generated classes. Each line of standard input is a JSON object with the fields schema,
 * version, hex and json, and optionally private, which names Barnabas's own tagged fields. The exit code is 1 if any message differs.
 * Kafka's JSON form omits those fields and the contents of records fields, so only their bytes are compared.
 */
public class MessageOracle {
    private static final ObjectMapper MAPPER = new ObjectMapper();
    private static final String[] CLASSES = {
        "org.apache.kafka.common.message.%sData", "org.apache.kafka.common.message.%s",
        "org.apache.kafka.common.metadata.%s", "org.apache.kafka.coordinator.group.generated.%s",
        "org.apache.kafka.coordinator.transaction.generated.%s", "org.apache.kafka.coordinator.share.generated.%s",
        "org.apache.kafka.raft.generated.%s", "org.apache.kafka.server.log.remote.metadata.storage.generated.%s"};

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        int good = 0, bad = 0;
        for (String text; (text = in.readLine()) != null; ) {
            ObjectNode line = (ObjectNode) MAPPER.readTree(text);
            String schema = line.get("schema").asText();
            short version = (short) line.get("version").asInt();
            String difference = findDifference(line, schema, version);
            if (difference == null) {
                good++;
            } else {
                bad++;
                System.out.println(schema + " v" + version + ": " + difference);
            }
        }
        System.out.println(good + " lines agree with Kafka, " + bad + " do not");
        System.exit(bad == 0 ? 0 : 1);
    }

    /** Returns how Kafka's encoding differs from the line, or null. */
    private static String findDifference(ObjectNode line, String schema, short version) {
        try {
            String hex = line.get("hex").asText();
            Message decoded = decode(schema, version, HexFormat.of().parseHex(hex));
            String again = encode(decoded, version);
            if (!again.equals(hex)) return "decoded and encoded again: " + again + " for " + hex;
            List<String> opaque = new ArrayList<>(List.of("records", "unalignedRecords"));
            line.path("private").forEach(name -> opaque.add(name.asText()));
            JsonNode json = withoutFields(line.get("json").deepCopy(), opaque);
            JsonNode theirs = withoutFields(toJson(decoded, version), opaque);
            if (!theirs.equals(json)) return "JSON " + theirs + " for " + json;
            if (json.equals(line.get("json")) && !encode(fromJson(schema, version, json), version).equals(hex)) {
                return "encoded from JSON: " + encode(fromJson(schema, version, json), version) + " for " + hex;
            }
            return null;
        } catch (Exception e) {
            return e.toString();
        }
    }

    private static JsonNode withoutFields(JsonNode node, List<String> names) {
        if (node instanceof ObjectNode object) {
            object.remove(names);
        }
        node.forEach(child -> withoutFields(child, names));
        return node;
    }

    private static Class<?> find(String schema) throws ClassNotFoundException {
        for (String pattern : CLASSES) {
            try {
                return Class.forName(String.format(pattern, schema));
            } catch (ClassNotFoundException e) {
                // Try the next package.
            }
        }
        throw new ClassNotFoundException("no generated class for " + schema);
    }

    private static Message create(String schema) throws Exception {
        return (Message) find(schema).getConstructor().newInstance();
    }

    private static Message decode(String schema, short version, byte[] bytes) throws Exception {
        Message message = create(schema);
        ByteBuffer buffer = ByteBuffer.wrap(bytes);
        message.read(new ByteBufferAccessor(buffer), version);
        if (buffer.hasRemaining()) throw new IllegalArgumentException(buffer.remaining() + " bytes left over");
        return message;
    }

    private static String encode(Message message, short version) {
        ByteBuffer buffer = MessageUtil.toByteBufferAccessor(message, version).buffer();
        return HexFormat.of().formatHex(MessageUtil.byteBufferToArray(buffer));
    }

    private static JsonNode toJson(Message message, short version) throws Exception {
        Class<?> type = message.getClass();
        Class<?> converter = Class.forName(type.getName() + "JsonConverter");
        Object tree = call(converter.getMethod("write", type, short.class), message, version);
        return MAPPER.readTree(tree.toString());       // Parsing the text normalizes the number types.
    }

    private static Message fromJson(String schema, short version, JsonNode json) throws Exception {
        Class<?> converter = Class.forName(find(schema).getName() + "JsonConverter");
        return (Message) call(converter.getMethod("read", JsonNode.class, short.class),
            json == null ? JsonNodeFactory.instance.objectNode() : json, version);
    }

    private static Object call(Method method, Object... arguments) throws Exception {
        try {
            return method.invoke(null, arguments);
        } catch (InvocationTargetException e) {
            throw (Exception) e.getCause();
        }
    }
}
