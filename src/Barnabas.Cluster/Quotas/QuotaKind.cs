namespace Barnabas.Cluster.Quotas;

/// <summary>What a quota limits, each in a second.</summary>
public enum QuotaKind
{
    /// <summary>Bytes of produce requests.</summary>
    Produced,

    /// <summary>Bytes of answers to fetches.</summary>
    Fetched,

    /// <summary>Time of the broker's threads, in percent of one thread.</summary>
    RequestTime,

    /// <summary>Partitions that are created and deleted.</summary>
    Mutations,

    /// <summary>Connections that an address opens.</summary>
    Connections,
}

/// <summary>The kinds by the keys that Kafka has for them. Stateless.</summary>
public static class QuotaKeys
{
    private static readonly string[] Names =
        ["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"];

    /// <summary>All keys, in the order of the kinds.</summary>
    public static IReadOnlyList<string> All => Names;

    /// <summary>The key of a kind.</summary>
    public static string NameOf(QuotaKind kind) => Names[(int)kind];

    /// <summary>The kind of a key; null for a key that Kafka does not have.</summary>
    public static QuotaKind? Find(string key) => Array.IndexOf(Names, key) is >= 0 and var found ? (QuotaKind)found : null;
}
