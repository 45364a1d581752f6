using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// The controller's journal: every decision is one batch of the Raft log, in the page cache before anybody goes by it, and in the newest image
/// at once. Where the disk has no room the decision is refused, and nothing has changed. Owned by the metadata loop.
/// </summary>
public sealed class MetadataJournal(RaftNode node, MetadataReplica replica) : IJournal<MetadataRecord>
{
    private readonly ByteWriter _bytes = new(4096);

    /// <inheritdoc/>
    public long EndOffset => node.EndOffset;

    /// <inheritdoc/>
    public long HighWatermark => node.HighWatermark;

    /// <summary>Why the last decision could not be written; null when it was. Anything but a shortage is the end of the log.</summary>
    public IOException? Failure { get; private set; }

    /// <inheritdoc/>
    public JournalAppend Append(ReadOnlySpan<MetadataRecord> records, long nowMs)
    {
        if (!node.IsLeader)
        {
            return new JournalAppend(ErrorCode.NotController, -1);
        }

        _bytes.Reset();
        MetadataBatches.Write(_bytes, node.EndOffset, node.LeaderEpoch, records, nowMs);
        Failure = Write(records, nowMs);
        if (Failure is not null)
        {
            return new JournalAppend(ErrorCode.KafkaStorageError, -1);
        }

        node.Appended(records.Length);
        return new JournalAppend(ErrorCode.None, node.EndOffset - 1);
    }

    private IOException? Write(ReadOnlySpan<MetadataRecord> records, long nowMs)
    {
        try
        {
            replica.Append(_bytes.Written, records, node.LeaderEpoch, nowMs);
            return null;
        }
        catch (IOException e)
        {
            return e;
        }
    }
}
