import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.metadata.authorizer.*;
import org.apache.kafka.server.authorizer.*;

/**
 * Has Kafka's own authorizer judge. A cluster is some lines: "W super.users allow.everyone.if.no.acl.found", an "R kind pattern operation
 * permission host principal name" for each rule, then the questions, "Q operation kind host principal name" or, for any name of the kind,
 * "N operation kind host principal", and "E". Kinds, patterns and the like are Kafka's numbers. The answer is one line with 1 or 0 for each question.
 */
public final class AccessJudge {
    private record Context(KafkaPrincipal principal, InetAddress clientAddress) implements AuthorizableRequestContext {
        public String listenerName() { return "PLAINTEXT"; }
        public SecurityProtocol securityProtocol() { return SecurityProtocol.PLAINTEXT; }
        public int requestType() { return 0; }
        public int requestVersion() { return 0; }
        public String clientId() { return ""; }
        public int correlationId() { return 0; }
    }

    public static void main(String[] ignored) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        Map<String, String> settings = new HashMap<>();
        Map<Uuid, StandardAcl> rules = new HashMap<>();
        List<String[]> questions = new ArrayList<>();
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "W" -> {
                    settings.clear();
                    rules.clear();
                    questions.clear();
                    settings.put("super.users", words[1].equals("-") ? "" : words[1]);
                    settings.put("allow.everyone.if.no.acl.found", words[2]);
                }
                case "R" -> rules.put(new Uuid(1, rules.size() + 1), new StandardAcl(
                    ResourceType.fromCode(Byte.parseByte(words[1])), words[7], PatternType.fromCode(Byte.parseByte(words[2])), words[6], words[5],
                    AclOperation.fromCode(Byte.parseByte(words[3])), AclPermissionType.fromCode(Byte.parseByte(words[4]))));
                case "Q", "N" -> questions.add(words);
                default -> System.out.println(judge(settings, rules, questions));
            }
        }
    }

    private static String judge(Map<String, String> settings, Map<Uuid, StandardAcl> rules, List<String[]> questions) throws Exception {
        StandardAuthorizer authorizer = new StandardAuthorizer();
        authorizer.configure(settings);
        authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
        authorizer.loadSnapshot(rules);
        authorizer.completeInitialLoad();
        StringBuilder verdicts = new StringBuilder();
        for (String[] asked : questions) {
            String[] who = asked[4].split(":", 2);
            Context context = new Context(new KafkaPrincipal(who[0], who[1]), InetAddress.getByName(asked[3]));
            AclOperation operation = AclOperation.fromCode(Byte.parseByte(asked[1]));
            ResourceType type = ResourceType.fromCode(Byte.parseByte(asked[2]));
            AuthorizationResult result = asked[0].equals("N") ? authorizer.authorizeByResourceType(context, operation, type)
                : authorizer.authorize(context, List.of(new Action(operation, new ResourcePattern(type, asked[5], PatternType.LITERAL), 1, true, true))).get(0);
            verdicts.append(result == AuthorizationResult.ALLOWED ? '1' : '0');
        }
        return verdicts.toString();
    }
}
