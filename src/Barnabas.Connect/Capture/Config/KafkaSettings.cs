using Barnabas.Client;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Validates the <c>kafka.*</c> settings, so that a mistake is reported before the capture starts. Stateless.</summary>
internal static class KafkaSettings
{
    public const string Prefix = "kafka.";

    /// <summary>The defaults of the group, with which a standby takes over about 11 seconds after the active instance has died.</summary>
    public const int SessionTimeoutMs = 10_000, HeartbeatMs = 1000;

    // The exactly-once guarantee and the election depend on these settings.
    private static readonly string[] Reserved =
    [
        "transactional.id", "group.id", "group.instance.id", "group.protocol", "group.remote.assignor", "partition.assignment.strategy",
        "isolation.level", "enable.auto.commit", "auto.offset.reset", "partitioner", "partitioner.class",
    ];

    /// <summary>Returns the settings without their prefix.</summary>
    /// <exception cref="Sources.CaptureException">A key is unknown or reserved, or a value is invalid.</exception>
    public static Dictionary<string, string> Read(SettingValues values, IEnumerable<string> keys)
    {
        Dictionary<string, string> settings = new() { ["bootstrap.servers"] = "localhost:9092" };
        var producer = new ProducerOptions { TransactionalId = "capture", BootstrapServers = settings["bootstrap.servers"] };
        var consumer = new ConsumerOptions { GroupId = "capture", SessionTimeoutMs = SessionTimeoutMs, HeartbeatIntervalMs = HeartbeatMs };
        foreach (var key in keys.Where(key => key.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            var name = key[Prefix.Length..];
            if (Reserved.Contains(name))
            {
                throw values.Invalid(key, "the capture controls this setting; remove it");
            }

            ClientOptions options = producer.IsKnownKey(name) ? producer
                : consumer.IsKnownKey(name) ? consumer
                : throw values.Invalid(key, producer.Keys.DescribeUnknown(name));
            var value = settings[name] = values.Find(key) ?? "";
            values.Convert(key, () =>
            {
                options.Set(name, value);
                return true;
            });
        }

        values.Convert($"{Prefix}*", () => (producer.ToConnectionSettings(), producer.ToSettings(), consumer.ToSettings()));
        return settings;
    }
}
