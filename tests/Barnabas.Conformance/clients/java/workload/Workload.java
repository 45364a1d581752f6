import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;

/**
 * Runs clients that check their own results, in one JVM. Arguments: the bootstrap servers and a state directory. It prints "done" after
 * each of these commands on standard input:
 *
 * <pre>
 * start-streams SETTINGS  starts an instance of Totals; semicolons separate the settings
 * stop-streams            closes that instance
 * start-groups GROUP...   starts the transactional copier, a classic group, a consumer group and the named share groups
 * try-shares GROUP...     runs new share groups until each partition has confirmed an acknowledgement, and closes them
 * sync                    waits until every client has processed a number, in each partition, that is produced after this command
 * stop                    stops the producer, waits until every client has processed all numbers, and closes the clients
 * </pre>
 */
public final class Workload {
    private final List<Worker> workers = new ArrayList<>();
    private final NumberProducer producer = new NumberProducer();
    private final String stateDirectory;
    private Totals streams;

    private Workload(String stateDirectory) {
        this.stateDirectory = stateDirectory;
    }

    public static void main(String[] arguments) {
        Worker.bootstrap = arguments[0];
        try {
            new Workload(arguments[1]).run(new BufferedReader(new InputStreamReader(System.in)));
        } catch (Throwable error) {
            Worker.fail("workload", error);
        }
        System.exit(0);
    }

    private void run(BufferedReader input) throws Exception {
        start(List.of(producer, new TotalsReader()));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            List<String> words = Arrays.asList(line.split(" ")), rest = words.subList(1, words.size());
            switch (words.get(0)) {
                case "start-streams" -> streams = new Totals(Worker.bootstrap, stateDirectory, rest.get(0));
                case "stop-streams" -> streams.close();
                case "start-groups" -> startGroups(rest);
                case "try-shares" -> tryShares(rest);
                case "sync" -> sync();
                case "stop" -> stop();
                default -> throw new IllegalArgumentException(line);
            }
            System.out.println("done");
        }
    }

    private void start(List<? extends Worker> added) {
        workers.addAll(added);
        added.forEach(Thread::start);
    }

    private void startGroups(List<String> shareGroups) {
        start(List.of(new NumberCopier(), new NumberReader("copies-reader", "consumer", "copies"),
            new NumberReader("classic", "classic", "numbers"), new NumberReader("consumer", "consumer", "numbers")));
        start(shareGroups.stream().map(ShareReader::new).toList());
    }

    private void tryShares(List<String> groups) throws InterruptedException {
        List<ShareReader> readers = groups.stream().map(ShareReader::new).toList();
        readers.forEach(Thread::start);
        await(readers, reader -> reader.hasConfirmedFrom(0));
        close(readers);
    }

    private void sync() throws InterruptedException {
        // The producer may be sending the numbers from getSent() on at this moment.
        int start = producer.getSent() + Worker.PARTITIONS;
        await(workers, worker -> worker.hasProcessed(start + Worker.PARTITIONS)
            && (!(worker instanceof ShareReader reader) || reader.hasConfirmedFrom(start)));
    }

    private void stop() throws InterruptedException {
        close(List.of(producer));
        await(workers, worker -> worker.hasProcessed(producer.getSent()));
        streams.close();
        close(workers);
    }

    private static void close(List<? extends Worker> closed) throws InterruptedException {
        closed.forEach(Worker::requestStop);
        for (Worker worker : closed)
            worker.join();
    }

    private static <T extends Worker> void await(List<T> awaited, Predicate<T> isDone) throws InterruptedException {
        for (int round = 1; !awaited.stream().allMatch(isDone); round++) {
            if (round % 500 == 0)
                System.err.println("waiting for " + awaited.stream().filter(isDone.negate()).map(Thread::getName).toList());
            Thread.sleep(20);
        }
    }
}
