namespace Barnabas.Simulation.Checkers;

/// <summary>One client transaction and its outcome. Owned by the ledger.</summary>
/// <param name="key">The prefix of its record values.</param>
/// <param name="id">The transactional ID.</param>
/// <param name="producerId">The producer ID.</param>
/// <param name="epoch">The producer epoch during the transaction.</param>
internal sealed class TrackedTransaction(string key, string id, long producerId, short epoch)
{
    public string Key => key;

    public string Id => id;

    public long ProducerId => producerId;

    public short Epoch => epoch;

    /// <summary>When the client sent the transaction's first request, in microseconds.</summary>
    public required long StartedUs { get; init; }

    /// <summary>The partitions in which a batch was acknowledged.</summary>
    public List<(TopicModel Topic, PartitionHistory History)> Written { get; } = [];

    /// <summary>The acknowledged offsets, by partition.</summary>
    public Dictionary<int, long> Offsets { get; } = [];

    /// <summary>The outcome that the client received: true for a commit, false for an abort, null for none yet.</summary>
    public bool? ReportedOutcome { get; set; }

    /// <summary>The coordinator's decision and its position in the log.</summary>
    public (TransactionLogModel Log, long Offset, bool IsCommit)? Decision { get; set; }

    /// <summary>The outcome that each partition's marker records.</summary>
    public Dictionary<PartitionHistory, bool> Outcomes { get; } = [];

    /// <summary>Whether all markers are written. Later decisions belong to other transactions.</summary>
    public bool IsComplete { get; set; }

    /// <summary>Whether the decision to commit is below the high watermark.</summary>
    public bool IsCommitted => Decision is { IsCommit: true } decision && decision.Offset < decision.Log.CommittedEnd;

    /// <inheritdoc/>
    public override string ToString() => $"{key} of {id} ({producerId}, {epoch})";
}
