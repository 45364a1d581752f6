using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Raft;

/// <summary>A fetch of the metadata log.</summary>
/// <param name="Epoch">The latest epoch that the fetcher knows.</param>
/// <param name="Offset">The fetcher's log end offset.</param>
/// <param name="LastEpoch">The epoch of the fetcher's last record, or 0 for an empty log.</param>
public readonly record struct LogFetch(int Epoch, long Offset, int LastEpoch)
{
    /// <summary>Whether the fields are consistent.</summary>
    public bool IsValid => Offset >= 0 && LastEpoch >= 0 && LastEpoch <= Epoch;
}

/// <summary>
/// The result of the leader's validation of a fetch. If both fields are null, the leader returns records from the fetch offset.
/// </summary>
/// <param name="Diverging">The last epoch that both logs may share, and its end offset.</param>
/// <param name="Snapshot">The snapshot that the fetcher must download.</param>
public readonly record struct LogFetchValidation(EpochEntry? Diverging, SnapshotId? Snapshot)
{
    /// <summary>Whether the fetcher's log is a prefix of the leader's log.</summary>
    public bool Continues => Diverging is null && Snapshot is null;

    /// <summary>Validates a well-formed fetch as Kafka's leader does.</summary>
    /// <param name="fetch">The fetch, in the leader's epoch.</param>
    /// <param name="log">The leader's log, which ends with the leader's epoch.</param>
    /// <param name="newest">The leader's latest snapshot.</param>
    public static LogFetchValidation Validate(in LogFetch fetch, LogView log, SnapshotId newest)
    {
        // The fetcher has just loaded the latest snapshot, or its log is empty and there is no snapshot.
        if (fetch.Offset == newest.EndOffset && fetch.LastEpoch == newest.Epoch && fetch.Offset >= log.LogStartOffset)
        {
            return default;
        }

        // Records before the log start offset are deleted. A fetcher with an empty log catches up faster from a snapshot even if the
        // leader's log is complete.
        if (newest.EndOffset > 0 && fetch.Offset <= log.LogStartOffset)
        {
            return new LogFetchValidation(null, newest);
        }

        Check.That(fetch.LastEpoch <= log.Epochs.Latest);
        var end = log.Epochs.GetEndOffset(fetch.LastEpoch, log.LogEndOffset);
        return end.Epoch == fetch.LastEpoch && fetch.Offset <= end.StartOffset ? default : new LogFetchValidation(end, null);
    }
}
