namespace Barnabas.Cluster.Partitions;

/// <summary>The beginning of an uninterrupted leadership, which may span several leader epochs. Immutable.</summary>
/// <param name="FirstEpoch">The leader epoch in which the replica became the leader.</param>
/// <param name="StartOffset">The log end offset at that time.</param>
public sealed record LeaderTerm(int FirstEpoch, long StartOffset)
{
    /// <summary>The term of a replica that has not led yet.</summary>
    public static LeaderTerm None { get; } = new(0, 0);

    /// <summary>The offset below which records may have been copied from another log, by replication or by a move.</summary>
    public long CopiedEndOffset { get; private init; } = StartOffset;

    /// <summary>Returns this term for a log that was moved or rewound.</summary>
    internal LeaderTerm Continue(long logEndOffset) =>
        new(FirstEpoch, Math.Min(StartOffset, logEndOffset)) { CopiedEndOffset = logEndOffset };
}
