using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config;

/// <summary>A conflict between configuration values.</summary>
/// <param name="Keys">The keys involved; the first is the one to change.</param>
/// <param name="Message">A message that describes the conflict and its fix.</param>
internal sealed record ConfigConflict(string[] Keys, string Message);

/// <summary>
/// Validates the constraints between broker settings that Kafka enforces. <see cref="ConfigRules"/> validates individual values. Stateless.
/// </summary>
internal static class ConfigRelations
{
    private const long MinCleanerThreadBytes = 1024 * 1024;

    /// <summary>The group settings that are bounded by group.KIND.min.NAME and group.KIND.max.NAME.</summary>
    private static readonly (string Kind, string Name)[] Bounded =
    [
        ("consumer", "heartbeat.interval.ms"),
        ("consumer", "session.timeout.ms"),
        ("consumer", "assignment.interval.ms"),
        ("share", "heartbeat.interval.ms"),
        ("share", "session.timeout.ms"),
        ("share", "assignment.interval.ms"),
        ("share", "record.lock.duration.ms"),
        ("share", "partition.max.record.locks"),
        ("share", "delivery.count.limit"),
        ("streams", "heartbeat.interval.ms"),
        ("streams", "session.timeout.ms"),
        ("streams", "assignment.interval.ms"),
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

    /// <summary>Returns the conflicts of a configuration with dynamic settings.</summary>
    public static IEnumerable<ConfigConflict> Find(BrokerConfig config) =>
        CheckValues(config)
            .Concat(ClientCertificates.Find(config))
            .Concat(config.Listeners.Select(listener => CheckSasl(config, listener)))
            .Concat(ListenerReader.FindUnauthenticatedExposures(config))
            .OfType<ConfigConflict>();

    /// <summary>Returns the conflicts at startup, including those among read-only keys. Runs before the listeners are parsed.</summary>
    public static IEnumerable<ConfigConflict> FindAtStart(BrokerConfig config)
    {
        ConfigConflict?[] found =
        [
            CheckVoters(config),
            TierSettings.Validate(config),
            config.Network.OverridesError is { } overrides ? new ConfigConflict(["max.connections.per.ip.overrides"], overrides) : null,
            config.HasBroker && ReplicationConfig.ValidateSelector(config) is { } selector
                ? new ConfigConflict(["replica.selector.class"], selector)
                : null,
            AuthorizationConfig.Validate(config) is var (key, access) ? new ConfigConflict([key], access) : null,
            .. CheckValues(config),
            config.HasBroker && config.ValidateCordonedDirs(config.Items("cordoned.log.dirs")) is { } cordon
                ? new ConfigConflict(["cordoned.log.dirs"], cordon)
                : null,
            config.NodeId < 0 ? new ConfigConflict(["broker.id"], $"node.id is {config.NodeId}; set it to 0 or more") : null,
        ];
        return found.OfType<ConfigConflict>();
    }

    private static ConfigConflict?[] CheckValues(BrokerConfig config) =>
        [
            CheckNodeId(config),
            CheckLogs(config),
            CheckCleaner(config),
            CheckCodecs(config),
            CheckNetwork(config),
            CheckGroups(config),
            CheckOrderedPairs(config),
        ];

    // At startup the listeners are not parsed yet; the node validates their SASL settings later.
    private static ConfigConflict? CheckSasl(BrokerConfig config, ListenerConfig listener)
    {
        try
        {
            _ = listener.UsesSasl ? SaslConfigReader.Read(config, listener.Name) : null;
            return null;
        }
        catch (StartupException exception)
        {
            string[] changed =
            [
                .. config
                    .Dynamic.Keys.Concat(config.DynamicDefault.Keys)
                    .Where(key => key.Contains("sasl.", StringComparison.Ordinal))
                    .Distinct(),
            ];
            return changed.Length > 0 ? new ConfigConflict(changed, exception.Message) : null;
        }
    }

    private static ConfigConflict? CheckVoters(BrokerConfig config)
    {
        var voters = config.Items(QuorumServers.VotersKey);
        return
            !config.HasController
            || voters.Length == 0
            || Array.Exists(voters, voter => voter.StartsWith($"{config.NodeId}@", StringComparison.Ordinal))
            ? null
            : new ConfigConflict(
                [QuorumServers.VotersKey],
                "this node is a controller, but controller.quorum.voters does not include it; "
                    + $"add {config.NodeId}@host:port, or set process.roles=broker"
            );
    }

    private static ConfigConflict? CheckNodeId(BrokerConfig config) =>
        config.Long("broker.id") == config.NodeId
            ? null
            : new ConfigConflict(
                ["broker.id", "node.id"],
                $"broker.id is {config.Text("broker.id")} and node.id is {config.NodeId}, but both name "
                    + "the same setting; remove broker.id"
            );

    private static ConfigConflict? CheckGroups(BrokerConfig config)
    {
        foreach (var kind in (ReadOnlySpan<string>)["consumer", "share", "streams"])
        {
            var heartbeat = $"group.{kind}.heartbeat.interval.ms";
            var session = $"group.{kind}.session.timeout.ms";
            if (config.Long(heartbeat) >= config.Long(session))
            {
                return new ConfigConflict(
                    [session, heartbeat],
                    $"{session} is {config.Long(session)}, but must be greater than {heartbeat} "
                        + $"({config.Long(heartbeat)}), or members would expire between heartbeats; increase it"
                );
            }
        }

        foreach (var (kind, name) in Bounded)
        {
            var min = $"group.{kind}.min.{name}";
            var value = $"group.{kind}.{name}";
            var max = $"group.{kind}.max.{name}";
            if ((CheckPair(config, min, max) ?? CheckPair(config, min, value) ?? CheckPair(config, value, max)) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    private static ConfigConflict? CheckOrderedPairs(BrokerConfig config)
    {
        foreach (var (lesser, greater) in Ordered)
        {
            if (CheckPair(config, lesser, greater) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    private static ConfigConflict? CheckPair(BrokerConfig config, string lesser, string greater)
    {
        var low = config.Long(lesser);
        var high = config.Long(greater);
        return low <= high
            ? null
            : new ConfigConflict(
                [lesser, greater],
                $"{lesser} is {low}, but must not exceed {greater} ({high}); decrease the first or increase the second"
            );
    }

    private static ConfigConflict? CheckLogs(BrokerConfig config)
    {
        foreach (var name in (ReadOnlySpan<string>)["log.retention.ms", "log.retention.minutes", "log.retention.hours"])
        {
            if (config.LongOrNull(name) is { } time)
            {
                if (time == 0)
                {
                    return new ConfigConflict(
                        [name],
                        $"{name} is 0, which would delete every record at the next check; set it to 1 or "
                            + "more, or to -1 to retain records forever"
                    );
                }

                break;
            }
        }

        if (config.LongOrNull("log.roll.ms") is < 1 and var age)
        {
            return new ConfigConflict(["log.roll.ms"], $"log.roll.ms is {age}; set it to 1 or more");
        }

        return config.LongOrNull("log.roll.jitter.ms") is < 0 and var jitter
            ? new ConfigConflict(["log.roll.jitter.ms"], $"log.roll.jitter.ms is {jitter}; set it to 0 or more")
            : null;
    }

    private static ConfigConflict? CheckCleaner(BrokerConfig config)
    {
        const string Memory = "log.cleaner.dedupe.buffer.size";
        const string Threads = "log.cleaner.threads";
        var threads = config.Long(Threads);
        if (threads < 1)
        {
            return new ConfigConflict([Threads], $"{Threads} is {threads}; set it to 1 or more");
        }

        return config.Long(Memory) / threads > MinCleanerThreadBytes
            ? null
            : new ConfigConflict(
                [Memory, Threads],
                $"{Memory} is {config.Long(Memory)}, which is too small for {threads} cleaner threads; each "
                    + $"thread needs more than {MinCleanerThreadBytes} bytes"
            );
    }

    private static ConfigConflict? CheckCodecs(BrokerConfig config)
    {
        foreach (var name in (ReadOnlySpan<string>)["offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec"])
        {
            var codec = config.Long(name);
            if (codec is < 0 or > 4)
            {
                return new ConfigConflict([name], $"{name} is {codec}; set it to 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)");
            }
        }

        return null;
    }

    private static ConfigConflict? CheckNetwork(BrokerConfig config)
    {
        const string Delay = "connection.failed.authentication.delay.ms";
        const string Idle = "connections.max.idle.ms";
        const string QueuedBytes = "queued.max.request.bytes";
        const string MaxRequestBytes = "socket.request.max.bytes";
        const string PerIp = "max.connections.per.ip";
        const string Overrides = "max.connections.per.ip.overrides";
        if (config.Long(Idle) >= 0 && config.Long(Delay) >= config.Long(Idle))
        {
            return new ConfigConflict(
                [Idle, Delay],
                $"{Idle} is {config.Long(Idle)}, but must be greater than {Delay} "
                    + $"({config.Long(Delay)}); increase it, or set it to -1 for no limit"
            );
        }

        // As in Kafka, this rule applies to a configured limit. A derived one may be lower, because one request at a time may exceed it.
        var isDerived = config.GetOrigin(QueuedBytes) == MemoryProfile.Origin;
        if (!isDerived && config.Long(QueuedBytes) > 0 && config.Long(QueuedBytes) < config.Long(MaxRequestBytes))
        {
            return new ConfigConflict(
                [QueuedBytes, MaxRequestBytes],
                $"{QueuedBytes} is {config.Long(QueuedBytes)}, but must be at least {MaxRequestBytes} "
                    + $"({config.Long(MaxRequestBytes)}), or the largest request could never be read"
            );
        }

        return config.Long(PerIp) == 0 && config.Items(Overrides).Length == 0
            ? new ConfigConflict([PerIp, Overrides], $"{PerIp} is 0, which rejects all connections; list the allowed hosts in {Overrides}")
            : null;
    }
}
