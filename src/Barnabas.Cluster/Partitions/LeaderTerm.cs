namespace Barnabas.Cluster.Partitions;

/// <summary>The beginning of an uninterrupted leadership, which may span several leader epochs. Immutable.</summary>
/// <param name="FirstEpoch">The leader epoch in which the replica became the leader.</param>
/// <param name="StartOffset">The log end offset at that time.</param>
public sealed record LeaderTerm(int FirstEpoch, long StartOffset)
{
    /// <summary>The term of a replica that has not led yet.</summary>
    public static LeaderTerm None { get; } = new(0, 0);
}
