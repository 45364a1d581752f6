import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.Marker;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.Logger;
import org.apache.logging.log4j.core.LoggerContext;
import org.apache.logging.log4j.core.appender.AbstractAppender;
import org.apache.logging.log4j.core.config.LoggerConfig;
import org.apache.logging.log4j.core.filter.AbstractFilter;

/**
 * Writes the ConsumerGroupHeartbeat requests, their successful responses, and the OffsetCommit requests without an epoch to the history.
 * The consumer's API does not show them, so they are taken from its debug log.
 * A member's client ID must be its name in the history. Any thread.
 */
final class RequestRecorder extends AbstractAppender {
    private static final String LOGGER = "org.apache.kafka.clients.NetworkClient";
    private static final Pattern EXCHANGE = Pattern.compile(
        "apiKey=CONSUMER_GROUP_HEARTBEAT,.*?(?<id>clientId=(?<who>[^,]+), correlationId=\\d+)"
            + ".*?ConsumerGroupHeartbeat(?<kind>Request|Response)Data\\(.*?memberEpoch=(?<epoch>-?\\d+)");
    private static final Pattern NON_MEMBER_COMMIT = Pattern.compile(
        "apiKey=OFFSET_COMMIT,.*?clientId=(?<who>[^,]+),.*?generationIdOrMemberEpoch=-1,");
    private static final Pattern TOPIC = Pattern.compile("topicId=([\\w-]+), partitions=\\[([\\d, ]+)]");

    private final Journal journal;
    private final Map<String, String> topicNames;
    private final Map<String, Line> pending = new HashMap<>();

    private RequestRecorder(Journal journal, Map<String, String> topicNames) {
        super("heartbeats", null, null, true, null);
        this.journal = journal;
        this.topicNames = topicNames;
    }

    /** Starts recording, given the names of the topics by their IDs. */
    static void install(Journal journal, Map<String, String> topicNames) {
        RequestRecorder recorder = new RequestRecorder(journal, topicNames);
        recorder.start();
        LoggerConfig logger = new LoggerConfig(LOGGER, Level.DEBUG, false);
        logger.addAppender(recorder, null, null);
        LoggerContext context = LoggerContext.getContext(false);
        context.getConfiguration().addLogger(LOGGER, logger);
        context.addFilter(new HeartbeatThreadFilter());
        context.updateLoggers();
    }

    @Override
    public synchronized void append(LogEvent event) {
        String text = event.getMessage().getFormattedMessage();
        Matcher commit = NON_MEMBER_COMMIT.matcher(text);
        if (commit.find())
            journal.write(new Line("nonMemberCommit", commit.group("who")).end("ok"));
        Matcher exchange = EXCHANGE.matcher(text);
        if (!exchange.find())
            return;
        if (exchange.group("kind").equals("Request")) {
            if (pending.containsKey(exchange.group("id")))
                return;
            journal.write(new Line("heartbeatSent", exchange.group("who")).end("ok"));
            pending.put(exchange.group("id"), addPartitions(new Line("heartbeat", exchange.group("who")), "reported", text));
            return;
        }
        Line line = pending.remove(exchange.group("id"));
        if (text.contains("errorCode=0,"))
            journal.write(addPartitions(line, "assignment", text).put("epoch", Long.parseLong(exchange.group("epoch"))).end("ok"));
    }

    /** Omits the field if the message has no list, which means that the list is unchanged. */
    private Line addPartitions(Line line, String field, String text) {
        if (!text.contains("topicPartitions=["))
            return line;
        List<TopicPartition> partitions = new ArrayList<>();
        for (Matcher topic = TOPIC.matcher(text); topic.find(); ) {
            for (String index : topic.group(2).split(", "))
                partitions.add(new TopicPartition(topicNames.get(topic.group(1)), Integer.parseInt(index)));
        }
        return line.partitions(field, partitions);
    }

    /** Keeps all other clients from formatting each of their requests. */
    private static final class HeartbeatThreadFilter extends AbstractFilter {
        @Override
        public Result filter(Logger logger, Level level, Marker marker, String message, Object... parameters) {
            boolean isOtherClient = level == Level.DEBUG && !Thread.currentThread().getName().startsWith("consumer_background_thread");
            return isOtherClient ? Result.DENY : Result.NEUTRAL;
        }

        @Override
        public Result filter(Logger logger, Level level, Marker marker, Object message, Throwable error) {
            return filter(logger, level, marker, "");
        }
    }
}
