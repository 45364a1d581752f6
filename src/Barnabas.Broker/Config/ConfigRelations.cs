using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config;

/// <summary>Values of a configuration that cannot hold together.</summary>
/// <param name="Keys">The keys that take part, the one to change first.</param>
/// <param name="Text">What is wrong and what to set, as one sentence.</param>
internal sealed record Contradiction(string[] Keys, string Text);

/// <summary>
/// What a broker's values may be beside each other, as Kafka has it. Stateless. Single values are the business of
/// <see cref="ConfigRules"/>.
/// </summary>
internal static class ConfigRelations
{
    private const long CleanerThreadBytesMin = 1024 * 1024;

    /// <summary>Settings of groups that have a least and a most of their own: group.KIND.min.NAME and group.KIND.max.NAME.</summary>
    private static readonly (string Kind, string Name)[] Bounded =
    [
        ("consumer", "heartbeat.interval.ms"), ("consumer", "session.timeout.ms"), ("consumer", "assignment.interval.ms"),
        ("share", "heartbeat.interval.ms"), ("share", "session.timeout.ms"), ("share", "assignment.interval.ms"),
        ("share", "record.lock.duration.ms"), ("share", "partition.max.record.locks"), ("share", "delivery.count.limit"),
        ("streams", "heartbeat.interval.ms"), ("streams", "session.timeout.ms"), ("streams", "assignment.interval.ms"),
    ];

    /// <summary>Keys of which the first may be at most the second.</summary>
    private static readonly (string Lesser, string Greater)[] Ordered =
    [
        ("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
        ("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
        ("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"),
        ("group.share.max.size", "group.share.max.share.sessions"),
        ("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
        ("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    ];

    /// <summary>The first contradiction; null when all holds together.</summary>
    public static Contradiction? Find(BrokerConfig config) =>
        OfValues(config) ?? ClientCertificates.Find(config) ?? OfLogins(config) ?? ListenerReader.FindOpened(config);

    /// <summary>As <see cref="Find"/>, with what cannot change while a broker runs: what this version can be, and where things lie. The listeners are
    /// not read yet.</summary>
    public static Contradiction? FindAtStart(BrokerConfig config) =>
        OfVoters(config)
        ?? (config.Network.OverridesProblem is { } overrides ? new Contradiction(["max.connections.per.ip.overrides"], overrides) : null)
        ?? (config.HasBroker && ReplicationConfig.SelectorProblem(config) is { } selector
            ? new Contradiction(["replica.selector.class"], selector) : null)
        ?? (AccessConfig.Problem(config) is var (key, access) ? new Contradiction([key], access) : null)
        ?? OfValues(config)
        ?? (config.HasBroker && config.CordonProblem(config.Items("cordoned.log.dirs")) is { } cordon
            ? new Contradiction(["cordoned.log.dirs"], cordon) : null)
        ?? (config.NodeId < 0 ? new Contradiction(["broker.id"], $"node.id is {config.NodeId}; set it to 0 or more") : null);

    private static Contradiction? OfValues(BrokerConfig config) =>
        OfNode(config) ?? OfLogs(config) ?? OfCleaner(config) ?? OfCodecs(config) ?? OfNetwork(config) ?? OfGroups(config)
        ?? OfOrder(config);

    // At start the listeners are not read yet, and the node says what is wrong with them.
    private static Contradiction? OfLogins(BrokerConfig config)
    {
        try
        {
            foreach (var listener in config.Listeners)
            {
                _ = listener.UsesSasl ? LoginReader.Read(config, listener.Name) : null;
            }

            return null;
        }
        catch (StartupException fault)
        {
            string[] changed = [.. config.Dynamic.Keys.Concat(config.DynamicDefault.Keys).Where(key => key.Contains("sasl.", StringComparison.Ordinal)).Distinct()];
            return changed.Length > 0 ? new Contradiction(changed, fault.Message) : null;
        }
    }

    private static Contradiction? OfVoters(BrokerConfig config)
    {
        var voters = config.Items(QuorumServers.VotersKey);
        return !config.HasController || voters.Length == 0
            || Array.Exists(voters, voter => voter.StartsWith($"{config.NodeId}@", StringComparison.Ordinal)) ? null
            : new Contradiction([QuorumServers.VotersKey], "controller.quorum.voters names other nodes only, but this node has a controller; "
                + $"add {config.NodeId}@host:port, or set process.roles=broker");
    }

    private static Contradiction? OfNode(BrokerConfig config) => config.Long("broker.id") == config.NodeId ? null
        : new Contradiction(["broker.id", "node.id"], $"broker.id is {config.Text("broker.id")} and node.id is {config.NodeId}, which are "
            + "two names for the same thing; leave broker.id out");

    private static Contradiction? OfGroups(BrokerConfig config)
    {
        foreach (var kind in (ReadOnlySpan<string>)["consumer", "share", "streams"])
        {
            var (beat, session) = ($"group.{kind}.heartbeat.interval.ms", $"group.{kind}.session.timeout.ms");
            if (config.Long(beat) >= config.Long(session))
            {
                return new Contradiction([session, beat], $"{session} is {config.Long(session)}, not more than the {config.Long(beat)} of "
                    + $"{beat}: members would be removed between two heartbeats; raise it");
            }
        }

        foreach (var (kind, name) in Bounded)
        {
            var (least, value, most) = ($"group.{kind}.min.{name}", $"group.{kind}.{name}", $"group.{kind}.max.{name}");
            if ((OfPair(config, least, most) ?? OfPair(config, least, value) ?? OfPair(config, value, most)) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    private static Contradiction? OfOrder(BrokerConfig config)
    {
        foreach (var (lesser, greater) in Ordered)
        {
            if (OfPair(config, lesser, greater) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    private static Contradiction? OfPair(BrokerConfig config, string lesser, string greater)
    {
        var (low, high) = (config.Long(lesser), config.Long(greater));
        return low <= high ? null
            : new Contradiction(
                [lesser, greater], $"{lesser} is {low}, more than {greater}, which is {high}; lower one or raise the other");
    }

    private static Contradiction? OfLogs(BrokerConfig config)
    {
        foreach (var name in (ReadOnlySpan<string>)["log.retention.ms", "log.retention.minutes", "log.retention.hours"])
        {
            if (config.LongOrNull(name) is { } time)
            {
                if (time == 0)
                {
                    return new Contradiction([name], $"{name} is 0, which would delete every record at the next check; set it to 1 or "
                        + "more, or to -1 to keep records for ever");
                }

                break;
            }
        }

        if (config.LongOrNull("log.roll.ms") is < 1 and var age)
        {
            return new Contradiction(["log.roll.ms"], $"log.roll.ms is {age}; set it to 1 or more");
        }

        return config.LongOrNull("log.roll.jitter.ms") is < 0 and var jitter
            ? new Contradiction(["log.roll.jitter.ms"], $"log.roll.jitter.ms is {jitter}; set it to 0 or more") : null;
    }

    private static Contradiction? OfCleaner(BrokerConfig config)
    {
        const string Memory = "log.cleaner.dedupe.buffer.size";
        const string Threads = "log.cleaner.threads";
        var threads = config.Long(Threads);
        if (threads < 1)
        {
            return new Contradiction([Threads], $"{Threads} is {threads}; set it to 1 or more");
        }

        return config.Long(Memory) / threads > CleanerThreadBytesMin ? null
            : new Contradiction([Memory, Threads], $"{Memory} is {config.Long(Memory)} for {threads} threads of the cleaner; give each "
                + $"thread more than {CleanerThreadBytesMin} bytes");
    }

    private static Contradiction? OfCodecs(BrokerConfig config)
    {
        foreach (var name in (ReadOnlySpan<string>)["offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec"])
        {
            var codec = config.Long(name);
            if (codec is < 0 or > 4)
            {
                return new Contradiction([name], $"{name} is {codec}; set it to 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)");
            }
        }

        return null;
    }

    private static Contradiction? OfNetwork(BrokerConfig config)
    {
        const string Delay = "connection.failed.authentication.delay.ms";
        const string Idle = "connections.max.idle.ms";
        const string Held = "queued.max.request.bytes";
        const string Largest = "socket.request.max.bytes";
        const string PerIp = "max.connections.per.ip";
        const string Overrides = "max.connections.per.ip.overrides";
        if (config.Long(Idle) >= 0 && config.Long(Delay) >= config.Long(Idle))
        {
            return new Contradiction([Idle, Delay], $"{Idle} is {config.Long(Idle)}, which is not more than the {config.Long(Delay)} of "
                + $"{Delay}; raise it, or set it to -1 for no limit");
        }

        if (config.Long(Held) > 0 && config.Long(Held) < config.Long(Largest))
        {
            return new Contradiction([Held, Largest], $"{Held} is {config.Long(Held)}, which is less than the {config.Long(Largest)} of "
                + $"{Largest}; the largest request would never be read");
        }

        return config.Long(PerIp) == 0 && config.Items(Overrides).Length == 0
            ? new Contradiction([PerIp, Overrides], $"{PerIp} is 0, which refuses everybody; name who may connect in {Overrides}") : null;
    }
}
