namespace Barnabas.App.Commands.Migration;

/// <summary>The settings with which distributions of Kafka store records outside <c>log.dirs</c>. Stateless.</summary>
internal static class ExternalStorageKeys
{
    /// <summary>What to do about records that are not in <c>log.dirs</c>.</summary>
    public const string Remedy = "Barnabas reads only log.dirs, so copy the topics to a new cluster with 'barnabas mirror run'";

    private const string AutoMq = "AutoMQ's object storage",
        Confluent = "Confluent's tiered storage",
        Diskless = "diskless storage";

    // A switch is in effect if it is true, and a location if it has any value.
    private static readonly Dictionary<string, (string Storage, bool IsSwitch)> BrokerKeys = new(StringComparer.Ordinal)
    {
        ["elasticstream.enable"] = (AutoMq, true),
        ["s3.data.buckets"] = (AutoMq, false),
        ["s3.wal.path"] = (AutoMq, false),
        ["confluent.tier.feature"] = (Confluent, true),
        ["confluent.tier.enable"] = (Confluent, true),
        ["diskless.storage.system.enable"] = (Diskless, true),
        ["log.diskless.enable"] = (Diskless, true),
        ["log.inkless.enable"] = (Diskless, true),
    };

    /// <summary>The topic keys that move a topic's records if they are true.</summary>
    public static IReadOnlyList<string> TopicKeys { get; } = ["confluent.tier.enable", "diskless.enable", "inkless.enable"];

    /// <summary>Describes a broker setting that moves records, or returns null. A null value is one that the broker hides.</summary>
    public static string? Check(string key, string? value)
    {
        if (!BrokerKeys.TryGetValue(key, out var known))
        {
            return null;
        }

        var isInEffect = known.IsSwitch ? bool.TryParse(value, out var isOn) && isOn : value?.Trim() != "";
        return isInEffect ? $"{key} shows that records are in {known.Storage}. {Remedy}" : null;
    }
}
