import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import org.HdrHistogram.ConcurrentHistogram;

/** The clients of one pass, each with a thread. Owned by the main thread; the clients share the fields that are not private. */
final class Load {
    private static final long TIMEOUT_NS = 180_000_000_000L;

    final Shape shape;
    final LongAdder acknowledged = new LongAdder();
    final LongAdder received = new LongAdder();
    final ConcurrentHistogram latenciesUs = new ConcurrentHistogram(3_600_000_000L, 3);
    final CountDownLatch started = new CountDownLatch(1);
    volatile long startNs;
    volatile long endNs;
    volatile boolean isPaused;
    volatile boolean isClosed;

    private final List<Writer> writers = new ArrayList<>();
    private final List<Reader> readers = new ArrayList<>();
    private final List<Thread> writing = new ArrayList<>();
    private final List<Thread> reading = new ArrayList<>();
    private long maxRecords;

    Load(Shape shape) throws InterruptedException {
        this.shape = shape;
        for (int i = 0; i < shape.number("consumers"); i++) {
            readers.add(new Reader(this));
            reading.add(spawn(readers.get(i)));
        }
        for (int i = 0; i < shape.number("producers"); i++) {
            writers.add(new Writer(this, i));
        }
        if (shape.has("reading", "Share")) {
            joinShareGroup();
        }
        await("the consumers have their partitions", this::isAssigned);
        writers.forEach(Writer::sweep);
        drain();
        isPaused = shape.has("reading", "Share");
        await("the consumers pause", () -> !isPaused || readers.stream().allMatch(reader -> reader.isWaiting));
        acknowledged.reset();
        received.reset();
    }

    void start(double seconds, long records) {
        maxRecords = records;
        startNs = System.nanoTime();
        endNs = startNs + (long) (seconds * 1e9);
        started.countDown();
        writers.forEach(writer -> writing.add(spawn(() -> writer.run(Math.max(1, records / writers.size())))));
    }

    void sweep() {
        writers.get(0).sweep();
    }

    void stop() {
        endNs = System.nanoTime();
    }

    /** Returns the number of records, and the median and 99th percentile of their latencies in milliseconds. */
    String finish() throws InterruptedException {
        for (Thread thread : writing) {
            thread.join();
        }
        if (writers.isEmpty()) {
            while (received.sum() == 0 || (received.sum() < maxRecords && System.nanoTime() < endNs)) {
                Thread.sleep(2);
            }
        } else {
            drain();
        }
        return (writers.isEmpty() ? received : acknowledged).sum()
            + " " + latenciesUs.getValueAtPercentile(50) / 1e3 + " " + latenciesUs.getValueAtPercentile(99) / 1e3;
    }

    void close() throws InterruptedException {
        isClosed = true;
        writers.forEach(Writer::close);
        for (Thread thread : reading) {
            thread.join();
        }
    }

    // A share consumer does not expose its assignment, so only a record shows that it has joined.
    private void joinShareGroup() throws InterruptedException {
        var writer = new Writer(this, 0);
        await("every share consumer has received a record", () -> {
            writer.sweep();
            return isAssigned();
        });
        writer.close();
    }

    private boolean isAssigned() {
        boolean isGroup = shape.has("reading", "Group") && !readers.isEmpty();
        return readers.stream().allMatch(reader -> reader.assigned > 0)
            && (!isGroup || readers.stream().mapToInt(reader -> reader.assigned).sum() == shape.partitions.size());
    }

    private void drain() throws InterruptedException {
        await("the consumers have each acknowledged record once", () -> readers.isEmpty() || received.sum() == acknowledged.sum());
    }

    private static void await(String condition, BooleanSupplier isMet) throws InterruptedException {
        for (long beginNs = System.nanoTime(); !isMet.getAsBoolean(); Thread.sleep(2)) {
            if (System.nanoTime() - beginNs > TIMEOUT_NS) {
                throw new IllegalStateException("timed out while waiting until " + condition);
            }
        }
    }

    private static Thread spawn(Runnable work) {
        var thread = new Thread(work);
        thread.start();
        return thread;
    }
}
