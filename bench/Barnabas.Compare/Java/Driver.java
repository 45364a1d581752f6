import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;

/** Executes the commands of JavaClients.cs, one per line, and replies to each with one line. Any failure ends the process. */
public final class Driver {
    private Driver() {}

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Load load = null;
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" +");
            String reply = "ok";
            switch (words[0]) {
                case "open" -> load = new Load(new Shape(words));
                case "start" -> load.start(Double.parseDouble(words[1]), Long.parseLong(words[2]));
                case "sweep" -> load.sweep();
                case "stop" -> load.stop();
                case "finish" -> reply += " " + load.finish();
                case "close" -> load.close();
                default -> throw new IllegalArgumentException("unknown command " + words[0]);
            }
            System.out.println(reply);
        }
        Runtime.getRuntime().halt(0);
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        System.out.println(error);
        Runtime.getRuntime().halt(1);
    }
}
