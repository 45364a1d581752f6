import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import javax.security.auth.x500.X500Principal;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** Says what Java and Kafka make of subjects: reads lines, and repeats each with the answer behind it. */
public class NameJudge {
    public static void main(String[] arguments) throws Exception {
        var questions = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var answers = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = questions.readLine()) != null;) {
            answers.print(line + "\t" + (arguments[0].equals("subjects") ? subject(line) : name(line.split("\t", -1))) + "\n");
        }
        answers.flush();
    }

    private static String subject(String encoded) {
        var name = new X500Principal(HexFormat.of().parseHex(encoded)).getName();
        return Base64.getEncoder().encodeToString(name.getBytes(StandardCharsets.UTF_8));
    }

    private static String name(String[] rulesAndSubject) {
        SslPrincipalMapper mapper;
        try {
            mapper = SslPrincipalMapper.fromRules(rulesAndSubject[0]);
        } catch (RuntimeException none) {
            return "!!";
        }
        try {
            return mapper.getName(rulesAndSubject[1]);
        } catch (Exception unfit) {
            return "!";
        }
    }
}
