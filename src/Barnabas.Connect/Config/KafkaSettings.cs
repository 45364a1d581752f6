using Barnabas.Client;

namespace Barnabas.Connect.Config;

/// <summary>Validates the client settings in a file, so that a mistake is reported before any client starts. Stateless.</summary>
internal static class KafkaSettings
{
    /// <summary>The defaults of the group, with which a standby takes over about 11 seconds after the active instance has died.</summary>
    public const int SessionTimeoutMs = 10_000,
        HeartbeatMs = 1000;

    // The exactly-once guarantee and the election depend on these settings.
    private static readonly string[] Reserved =
    [
        "transactional.id",
        "group.id",
        "group.instance.id",
        "group.protocol",
        "group.remote.assignor",
        "partition.assignment.strategy",
        "isolation.level",
        "enable.auto.commit",
        "auto.offset.reset",
        "partitioner",
        "partitioner.class",
    ];

    /// <summary>Returns the settings that have a prefix such as <c>kafka.</c>, without that prefix.</summary>
    /// <exception cref="ConnectException">A key is unknown or reserved, or a value is invalid.</exception>
    public static Dictionary<string, string> Read(ConnectorKind kind, string prefix, SettingValues values)
    {
        Dictionary<string, string> settings = new() { ["bootstrap.servers"] = "localhost:9092" };
        var producer = new ProducerOptions { TransactionalId = kind.Noun, BootstrapServers = settings["bootstrap.servers"] };
        var consumer = new ConsumerOptions
        {
            GroupId = kind.Noun,
            SessionTimeoutMs = SessionTimeoutMs,
            HeartbeatIntervalMs = HeartbeatMs,
        };
        foreach (var key in values.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            var name = key[prefix.Length..];
            if (Reserved.Contains(name))
            {
                throw values.Invalid(key, $"the {kind.Noun} controls this setting; remove it");
            }

            ClientOptions options =
                producer.IsKnownKey(name) ? producer
                : consumer.IsKnownKey(name) ? consumer
                : throw values.Invalid(key, producer.Keys.DescribeUnknown(name));
            var value = settings[name] = values.Find(key) ?? "";
            values.Convert(key, () =>
            {
                options.Apply(name, value);
                return true;
            });
        }

        values.Convert($"{prefix}*", () => (producer.ToConnectionSettings(), producer.ToSettings(), consumer.ToSettings()));
        return settings;
    }
}
