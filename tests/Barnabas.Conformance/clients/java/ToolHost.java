import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Runs many of Kafka's command line tools in one virtual machine, one after the other, since a start costs more than most tools do.
 * A request is one line: the class, then standard input and the arguments, each in base64 and separated by spaces.
 * The answer is one line: the exit code, standard output and standard error, the latter two in base64.
 */
public final class ToolHost {
    private static final class Exited extends RuntimeException {
        Exited() {
            super(null, null, false, false);
        }
    }

    private static final Queue<Runnable> hooks = new ConcurrentLinkedQueue<>();
    private static ByteArrayOutputStream out, err;
    private static String answer;

    public static void main(String[] ignored) throws Exception {
        PrintStream answers = System.out;
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        interceptExits();
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            String[] words = line.split(" ", -1);
            String[] arguments = new String[words.length - 2];
            for (int i = 0; i < arguments.length; i++)
                arguments[i] = new String(Base64.getDecoder().decode(words[i + 2]), StandardCharsets.UTF_8);
            out = new ByteArrayOutputStream();
            err = new ByteArrayOutputStream();
            answer = null;
            System.setOut(new PrintStream(out, true));
            System.setErr(new PrintStream(err, true));
            System.setIn(new ByteArrayInputStream(Base64.getDecoder().decode(words[1])));
            run(Class.forName(words[0]).getMethod("main", String[].class), arguments);
            runHooks();
            answers.println(answer);
            answers.flush();
        }
    }

    /** Uses reflection, because Kafka 4.4 has the class Exit in another package than Kafka 4.3. */
    private static void interceptExits() throws ReflectiveOperationException {
        ClassLoader loader = ClassLoader.getSystemClassLoader();
        String name = "org.apache.kafka.common.utils."
            + (loader.getResource("org/apache/kafka/common/utils/internals/Exit.class") == null ? "Exit" : "internals.Exit");
        Class<?> type = Class.forName(name + "$Procedure");
        Object procedure = Proxy.newProxyInstance(loader, new Class<?>[] {type}, (proxy, method, arguments) -> {
            end((int) arguments[0]);
            throw new Exited();
        });
        Class.forName(name).getMethod("setExitProcedure", type).invoke(null, procedure);
        Class.forName(name).getMethod("setHaltProcedure", type).invoke(null, procedure);
        Class<?> adderType = Class.forName(name + "$ShutdownHookAdder");
        Object adder = Proxy.newProxyInstance(loader, new Class<?>[] {adderType}, (proxy, method, arguments) -> {
            hooks.add((Runnable) arguments[1]);
            return null;
        });
        Class.forName(name).getMethod("setShutdownHookAdder", adderType).invoke(null, adder);
    }

    /** A tool has not ended before its shutdown hooks have run. The console producer, for example, sends its last records there. */
    private static void runHooks() throws InterruptedException {
        for (Runnable hook = hooks.poll(); hook != null; hook = hooks.poll()) {
            Thread thread = new Thread(hook);
            thread.start();
            thread.join();
        }
    }

    private static void run(Method main, String[] arguments) throws IllegalAccessException {
        try {
            main.invoke(null, (Object) arguments);
            end(0);
        } catch (InvocationTargetException thrown) {
            if (answer == null)
                thrown.getCause().printStackTrace();
            end(1);
        }
    }

    /** The first exit counts: some tools catch what stands for it here, and would end a second time. */
    private static synchronized void end(int code) {
        System.out.flush();
        if (answer == null)
            answer = code + " " + encode(out) + " " + encode(err);
    }

    private static String encode(ByteArrayOutputStream bytes) {
        return Base64.getEncoder().encodeToString(bytes.toByteArray());
    }
}
