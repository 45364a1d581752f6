namespace Barnabas.Compare.Java;

/// <summary>How consumers find their records.</summary>
internal enum Reading
{
    /// <summary>A consumer group reads the new records.</summary>
    Group,

    /// <summary>A share group accepts the records.</summary>
    Share,

    /// <summary>Each consumer reads all partitions from the start, once.</summary>
    Backlog,

    /// <summary>Each consumer reads all partitions from the start, and then begins again.</summary>
    Replay,
}

/// <summary>A set of Java clients. Settings that it does not name have their defaults, including acks=all. Immutable.</summary>
/// <param name="ValueBytes">The size of each record's value.</param>
internal sealed record ClientShape(int ValueBytes)
{
    public int Producers { get; init; } = 1;

    public int Consumers { get; init; }

    public Reading Reading { get; init; }

    /// <summary>The records per second of all producers at scale 1, or 0 for no limit.</summary>
    public int Rate { get; init; }

    /// <summary>Whether records have random keys, which spread them over all partitions.</summary>
    public bool HasKeys { get; init; }

    /// <summary>Space-separated KEY=VALUE settings.</summary>
    public string ProducerSettings { get; init; } = "";
}
