using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config;

/// <summary>A conflict between configuration values.</summary>
/// <param name="Keys">The keys involved; the first is the one to change.</param>
/// <param name="Text">A message that describes the conflict and its fix.</param>
internal sealed record Contradiction(string[] Keys, string Text);

/// <summary>
/// Validates the constraints between broker settings that Kafka enforces. <see cref="ConfigRules"/> validates individual values. Stateless.
/// </summary>
internal static class ConfigRelations
{
    private const long CleanerThreadBytesMin = 1024 * 1024;

    /// <summary>The group settings that are bounded by group.KIND.min.NAME and group.KIND.max.NAME.</summary>
    private static readonly (string Kind, string Name)[] Bounded =
    [
        ("consumer", "heartbeat.interval.ms"), ("consumer", "session.timeout.ms"), ("consumer", "assignment.interval.ms"),
        ("share", "heartbeat.interval.ms"), ("share", "session.timeout.ms"), ("share", "assignment.interval.ms"),
        ("share", "record.lock.duration.ms"), ("share", "partition.max.record.locks"), ("share", "delivery.count.limit"),
        ("streams", "heartbeat.interval.ms"), ("streams", "session.timeout.ms"), ("streams", "assignment.interval.ms"),
    ];

    /// <summary>Pairs of keys in which the first value must not exceed the second.</summary>
    private static readonly (string Lesser, string Greater)[] Ordered =
    [
        ("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
        ("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
        ("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"),
        ("group.share.max.size", "group.share.max.share.sessions"),
        ("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
        ("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    ];

    /// <summary>Returns the first conflict, or null if the configuration is consistent.</summary>
    public static Contradiction? Find(BrokerConfig config) =>
        OfValues(config) ?? ClientCertificates.Find(config) ?? OfLogins(config) ?? ListenerReader.FindOpened(config);

    /// <summary>
    /// Returns the first conflict at startup, including those among read-only keys. Runs before the listeners are parsed.
    /// </summary>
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

    // At startup the listeners are not parsed yet; the node validates their SASL settings later.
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
            : new Contradiction([QuorumServers.VotersKey], "this node is a controller, but controller.quorum.voters does not include it; "
                + $"add {config.NodeId}@host:port, or set process.roles=broker");
    }

    private static Contradiction? OfNode(BrokerConfig config) => config.Long("broker.id") == config.NodeId ? null
        : new Contradiction(["broker.id", "node.id"], $"broker.id is {config.Text("broker.id")} and node.id is {config.NodeId}, but both name "
            + "the same setting; remove broker.id");

    private static Contradiction? OfGroups(BrokerConfig config)
    {
        foreach (var kind in (ReadOnlySpan<string>)["consumer", "share", "streams"])
        {
            var (beat, session) = ($"group.{kind}.heartbeat.interval.ms", $"group.{kind}.session.timeout.ms");
            if (config.Long(beat) >= config.Long(session))
            {
                return new Contradiction([session, beat], $"{session} is {config.Long(session)}, but must be greater than {beat} "
                    + $"({config.Long(beat)}), or members would expire between heartbeats; increase it");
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
                [lesser, greater], $"{lesser} is {low}, but must not exceed {greater} ({high}); decrease the first or increase the second");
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
                        + "more, or to -1 to retain records forever");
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
            : new Contradiction([Memory, Threads], $"{Memory} is {config.Long(Memory)}, which is too small for {threads} cleaner threads; each "
                + $"thread needs more than {CleanerThreadBytesMin} bytes");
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
            return new Contradiction([Idle, Delay], $"{Idle} is {config.Long(Idle)}, but must be greater than {Delay} "
                + $"({config.Long(Delay)}); increase it, or set it to -1 for no limit");
        }

        if (config.Long(Held) > 0 && config.Long(Held) < config.Long(Largest))
        {
            return new Contradiction([Held, Largest], $"{Held} is {config.Long(Held)}, but must be at least {Largest} "
                + $"({config.Long(Largest)}), or the largest request could never be read");
        }

        return config.Long(PerIp) == 0 && config.Items(Overrides).Length == 0
            ? new Contradiction([PerIp, Overrides], $"{PerIp} is 0, which rejects all connections; list the allowed hosts in {Overrides}") : null;
    }
}
