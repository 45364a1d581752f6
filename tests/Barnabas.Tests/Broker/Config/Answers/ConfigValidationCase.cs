using Barnabas.Broker.Config;

namespace Barnabas.Tests.Broker.Config.Answers;

/// <summary>Asks whether a key accepts each of several values in combination with other settings.</summary>
/// <param name="Kind">The context: <c>start</c> for broker startup, or the type of resource that is altered at run time.</param>
/// <param name="OtherSettings">The other settings, as space-separated <c>key=value</c> pairs.</param>
internal sealed record ConfigValidationCase(string Kind, string OtherSettings, string Key, string[] Values)
{
    /// <summary>Pairs of settings that constrain each other, found by testing every pair of keys against Kafka.</summary>
    private static readonly (string OtherSettings, string Key)[] Related =
    [
        ("log.retention.ms=5", "log.retention.minutes"),
        ("log.retention.ms=5", "log.retention.hours"),
        ("log.retention.minutes=5", "log.retention.hours"),
        ("log.roll.ms=5", "log.roll.jitter.ms"),
        ("log.cleaner.threads=3", "log.cleaner.dedupe.buffer.size"),
        ("log.cleaner.dedupe.buffer.size=6000000", "log.cleaner.threads"),
        ("log.cleaner.enable=false", "log.cleaner.dedupe.buffer.size"),
        ("log.cleaner.enable=false", "log.cleaner.threads"),
        ("socket.request.max.bytes=5000", "queued.max.request.bytes"),
        ("queued.max.request.bytes=5000", "socket.request.max.bytes"),
        ("connection.failed.authentication.delay.ms=5000", "connections.max.idle.ms"),
        ("connections.max.idle.ms=-1", "connection.failed.authentication.delay.ms"),
        ("connections.max.idle.ms=5000", "connection.failed.authentication.delay.ms"),
        ("max.connections.per.ip.overrides=127.0.0.1:5", "max.connections.per.ip"),
        ("replica.lag.time.max.ms=5000", "replica.fetch.wait.max.ms"),
        ("replica.socket.timeout.ms=5000", "replica.fetch.wait.max.ms"),
        ("group.consumer.max.session.timeout.ms=60001", "group.consumer.session.timeout.ms"),
        ("group.consumer.min.session.timeout.ms=5", "group.consumer.session.timeout.ms"),
        ("group.consumer.min.heartbeat.interval.ms=5", "group.consumer.heartbeat.interval.ms"),
        ("group.consumer.min.assignment.interval.ms=5", "group.consumer.assignment.interval.ms"),
        ("group.streams.max.standby.replicas=5", "group.streams.num.standby.replicas"),
        ("group.share.max.size=5", "group.share.max.share.sessions"),
        ("broker.heartbeat.interval.ms=5000", "broker.session.timeout.ms"),
    ];

    /// <summary>Returns cases for every numeric key, with extreme and commonly mistaken values, and for the related pairs.</summary>
    public static List<ConfigValidationCase> All()
    {
        var cases = new List<ConfigValidationCase>();
        foreach (var key in ConfigTable.Broker.Keys.Where(key => !key.IsBarnabasSpecific && GetValues(key).Length > 0))
        {
            // Barnabas rejects protective settings that it does not enforce, even if Kafka accepts them.
            if (key.Name is "max.connection.creation.rate" or "connections.max.reauth.ms")
            {
                continue;
            }

            if (!key.IsListedWhenSet)
            {
                cases.Add(new ConfigValidationCase("start", "", key.Name, GetValues(key)));
            }

            // SASL keys need a SASL listener. With eligible leader replicas enabled, Kafka restricts changes to min.insync.replicas.
            if (key.Update != ConfigUpdate.ReadOnly && !key.Name.StartsWith("sasl.") && key.Name != "min.insync.replicas")
            {
                cases.Add(new ConfigValidationCase("broker", "", key.Name, GetValues(key)));
            }
        }

        foreach (var (otherSettings, name) in Related)
        {
            cases.Add(new ConfigValidationCase("start", otherSettings, name, GetValues(ConfigTable.Broker.Find(name)!)));
        }

        Add(cases, "topic", ConfigTable.Topic);
        Add(cases, "group", ConfigTable.Group);
        foreach (
            var (otherSettings, name) in new[]
            {
                ("max.compaction.lag.ms=5000", "min.compaction.lag.ms"),
                ("min.compaction.lag.ms=5000", "max.compaction.lag.ms"),
                ("retention.ms=5000", "local.retention.ms"),
                ("retention.bytes=5000", "local.retention.bytes"),
            }
        )
        {
            cases.Add(new ConfigValidationCase("topic", otherSettings, name, GetValues(ConfigTable.Topic.Find(name)!)));
        }

        return cases;
    }

    /// <summary>Returns the other settings, followed by the key with the given value.</summary>
    public IEnumerable<KeyValuePair<string, string>> With(string value) =>
        [
            .. OtherSettings
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(setting => setting.Split('='))
                .Select(setting => KeyValuePair.Create(setting[0], setting[1])),
            KeyValuePair.Create(Key, value),
        ];

    /// <summary>Formats this case as a line of refused.txt.</summary>
    public string FormatLine(IEnumerable<string> rejected) =>
        $"{Kind} {(OtherSettings.Length > 0 ? OtherSettings + " " : "")}{Key}: {string.Join(' ', rejected)}";

    private static void Add(List<ConfigValidationCase> cases, string kind, ConfigTable table) =>
        cases.AddRange(
            table
                .Keys.Where(key => !key.IsBarnabasSpecific && !key.IsInternal && GetValues(key).Length > 0)
                .Select(key => new ConfigValidationCase(kind, "", key.Name, GetValues(key)))
        );

    private static string[] GetValues(ConfigKey key) =>
        key.Type switch
        {
            ConfigType.Int => ["-2147483648", "-2", "-1", "0", "1", "5", "100", "1000", "5000", "30000", "60001", "1048576", "2147483647"],
            ConfigType.Short => ["-1", "0", "1", "5", "32767"],
            ConfigType.Long => ["-9223372036854775808", "-2", "-1", "0", "1", "100", "5000", "1048577", "604800001", "9223372036854775807"],
            ConfigType.Double => ["-1", "0", "0.5", "1", "1.5"],
            _ => [],
        };
}
