import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsResult;
import org.apache.kafka.clients.admin.NewTopic;

/**
 * Clients that use a broker in every way that histories are about, and write what they did and were told to a file, a line each
 * (docs/internals/history.md). Arguments: the brokers, the file, a seed, and the acks of who is not idempotent. Prints "ready" when all of them are at work, works until a
 * line comes from standard input, then ends everything that is open and reads all of it.
 */
public final class HistoryClients {
    private static final long CLOSING_MS_MAX = 60_000;

    public static void main(String[] arguments) throws Exception {
        try (Journal journal = new Journal(arguments[1])) {
            Lab lab = new Lab(arguments[0], journal, Long.parseLong(arguments[2]), arguments[3]);
            try (Admin admin = Admin.create(lab.client())) {
                List<NewTopic> topics = new ArrayList<>();
                Lab.TOPICS.forEach((name, partitions) -> topics.add(new NewTopic(name, Optional.of(partitions), Optional.empty())));
                CreateTopicsResult created = admin.createTopics(topics);
                Map<String, String> names = new HashMap<>();
                for (String name : Lab.TOPICS.keySet())
                    names.put(created.topicId(name).get().toString(), name);
                RequestRecorder.install(journal, names);
            }
            List<Actor> actors = actors(lab);
            actors.forEach(Thread::start);
            System.out.println("ready");
            new BufferedReader(new InputStreamReader(System.in)).readLine();
            lab.hasEnded = true;
            for (Actor actor : actors)
                await(actor);
            new Ending(lab).write();
        }
        System.out.println("done");
        System.exit(0);
    }

    /**
     * Kafka's consumer may never come back from its close, whatever limit that has: its own thread fails for ever in "Invalid state transition from
     * LEAVING to PREPARE_LEAVING". It does nothing more then, and the history goes on without it.
     */
    private static void await(Actor actor) throws InterruptedException {
        actor.join(CLOSING_MS_MAX);
        if (actor.isAlive()) {
            System.err.println(actor.getName() + " does not end:");
            for (StackTraceElement each : actor.getStackTrace())
                System.err.println("    at " + each);
        }
    }

    private static List<Actor> actors(Lab lab) {
        List<Actor> all = new ArrayList<>();
        for (int i = 1; i <= 3; i++)
            all.add(new TransactionWriter(lab, "transactions-" + i));
        all.add(new Writer(lab, "idempotent", true));
        all.add(new Writer(lab, "loose", false));
        for (Map.Entry<String, String> member : Map.of("cooperative", "", "eager", "", "consumer", "static").entrySet()) {
            all.add(new GroupReader(lab, member.getKey() + "-1", member.getKey(), "", true));
            all.add(new GroupReader(lab, member.getKey() + "-2", member.getKey(), "", false));
            if (!member.getValue().isEmpty())
                all.add(new GroupReader(lab, member.getKey() + "-3", member.getKey(), member.getValue(), true));
        }
        String protocol = List.of("consumer", "eager", "cooperative").get((int) Math.floorMod(lab.seed, 3L));
        all.add(new Copier(lab, "copier-1", protocol));
        all.add(new Copier(lab, "copier-2", protocol));
        all.add(new Tail(lab, "tail-1", true));
        all.add(new Tail(lab, "tail-2", false));
        all.add(new Watcher(lab));
        return all;
    }
}
