namespace Barnabas.Cluster.Quotas;

/// <summary>The quantity that a quota limits per second.</summary>
public enum QuotaKind
{
    /// <summary>Bytes of produce requests.</summary>
    Produced,

    /// <summary>Bytes of fetch responses.</summary>
    Fetched,

    /// <summary>Broker thread time, as a percentage of one thread.</summary>
    RequestTime,

    /// <summary>Partitions that are created and deleted.</summary>
    Mutations,

    /// <summary>New connections from an IP address.</summary>
    Connections,
}

/// <summary>Maps quota types to Kafka's configuration keys. Stateless.</summary>
public static class QuotaKeys
{
    private static readonly string[] Names =
    [
        "producer_byte_rate",
        "consumer_byte_rate",
        "request_percentage",
        "controller_mutation_rate",
        "connection_creation_rate",
    ];

    /// <summary>All keys, in the order of <see cref="QuotaKind"/>.</summary>
    public static IReadOnlyList<string> All => Names;

    public static string GetName(QuotaKind kind) => Names[(int)kind];

    /// <summary>Returns the quota type of a key, or null if the key is unknown.</summary>
    public static QuotaKind? Find(string key) => Array.IndexOf(Names, key) is >= 0 and var found ? (QuotaKind)found : null;
}
