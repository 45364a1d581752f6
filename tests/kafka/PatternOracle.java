import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Writes one line for each line of a file of patterns: "rejected", or a 1 or 0 for each name, depending on whether it matches.
 * The arguments are the input file, the output file, and the names separated by spaces.
 */
public class PatternOracle {
    public static void main(String[] arguments) throws Exception {
        var results = new StringBuilder();
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            try {
                Pattern pattern = Pattern.compile(line);
                for (String name : arguments[2].split(" ")) {
                    results.append(pattern.matches(name) ? '1' : '0');
                }
            } catch (PatternSyntaxException invalid) {
                results.append("rejected");
            }

            results.append('\n');
        }

        Files.writeString(Path.of(arguments[1]), results);
    }
}
