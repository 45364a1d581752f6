import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Members of groups, each in a thread of its own, as lines of the standard input say:
 * join NAME BOOTSTRAP GROUP PROTOCOL(consumer, or the assignors of a classic member) TOPICS
 * leave NAME
 * What they say begins with their name: "leads", "owns t-0,t-1", "read VALUE", "left", "failed WHY".
 */
public class JavaMembers {
    static final Map<String, Class<?>> ASSIGNORS = Map.of(
        "range", Range.class, "roundrobin", RoundRobin.class, "sticky", Sticky.class, "cooperative-sticky", Cooperative.class);

    public static void main(String[] args) throws IOException {
        Map<String, Member> members = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            if (words[0].equals("leave"))
                members.remove(words[1]).isLeaving = true;
            else {
                Member member = new Member(words[1], settings(words[2], words[3], words[4]), List.of(words[5].split(",")));
                members.put(words[1], member);
                member.start();
            }
        }
        System.exit(0);
    }

    static Map<String, Object> settings(String bootstrap, String group, String protocol) {
        Map<String, Object> settings = new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap, "group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", false));
        if (protocol.equals("consumer"))
            settings.put("group.protocol", protocol);
        else {
            settings.put("partition.assignment.strategy", Arrays.stream(protocol.split(",")).map(ASSIGNORS::get).toList());
            settings.put("heartbeat.interval.ms", 100);
        }
        return settings;
    }

    static void say(String what) {
        System.out.println(Thread.currentThread().getName() + " " + what);
    }

    /** Commits what it has read before anybody else may read on; mostly long before, as a call to brokers can hang while the consumer closes. */
    static class Member extends Thread implements ConsumerRebalanceListener {
        final KafkaConsumer<String, String> consumer;
        final List<String> topics;
        final Map<TopicPartition, OffsetAndMetadata> read = new HashMap<>();
        volatile boolean isLeaving;

        Member(String name, Map<String, Object> settings, List<String> topics) {
            super(name);
            this.topics = topics;
            consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        }

        @Override public void run() {
            try (consumer) {
                consumer.subscribe(topics, this);
                // A commit fails during a rebalance, which closing the consumer does not complete.
                while (!isLeaving || !read.isEmpty()) {
                    for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(50))) {
                        say("read " + record.value());
                        read.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
                    }
                    commit();
                }
            } catch (RuntimeException error) {
                say("failed " + error);
            }
            say("left");
        }

        void commit() {
            try {
                if (!read.isEmpty())
                    consumer.commitSync(read);
                read.clear();
            } catch (RebalanceInProgressException later) {
                // When it is over, or when partitions go.
            }
        }

        @Override public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            say("owns " + text(consumer.assignment()));
        }

        @Override public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            commit();
            Set<TopicPartition> left = new HashSet<>(consumer.assignment());
            left.removeAll(partitions);
            say("owns " + text(left));
        }

        static String text(Collection<TopicPartition> partitions) {
            return partitions.stream().map(TopicPartition::toString).sorted().collect(Collectors.joining(","));
        }
    }

    // Kafka's own, which say when they are asked: only the leader's is.

    public static class Range extends RangeAssignor {
        @Override public GroupAssignment assign(Cluster cluster, GroupSubscription group) { say("leads"); return super.assign(cluster, group); }
    }

    public static class RoundRobin extends RoundRobinAssignor {
        @Override public GroupAssignment assign(Cluster cluster, GroupSubscription group) { say("leads"); return super.assign(cluster, group); }
    }

    public static class Sticky extends StickyAssignor {
        @Override public GroupAssignment assign(Cluster cluster, GroupSubscription group) { say("leads"); return super.assign(cluster, group); }
    }

    public static class Cooperative extends CooperativeStickyAssignor {
        @Override public GroupAssignment assign(Cluster cluster, GroupSubscription group) { say("leads"); return super.assign(cluster, group); }
    }
}
