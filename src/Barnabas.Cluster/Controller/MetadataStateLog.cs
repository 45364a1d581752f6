using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// The controller's state log. Each decision is written to the page cache as one Raft batch and then applied to the latest image. If the
/// disk is full, the decision is rejected and nothing changes. Owned by the metadata loop.
/// </summary>
public sealed class MetadataStateLog(RaftNode node, MetadataReplica replica) : IStateLog<MetadataRecord>
{
    private readonly ByteWriter _bytes = new(4096);

    /// <inheritdoc/>
    public long EndOffset => node.EndOffset;

    /// <inheritdoc/>
    public long HighWatermark => node.HighWatermark;

    /// <summary>
    /// The error from the last append, or null if it succeeded. Any error other than resource exhaustion is fatal for the log.
    /// </summary>
    public IOException? Failure { get; private set; }

    /// <summary>The error for which an earlier change of the log waits, or null. Appends fail with it.</summary>
    public IOException? Obstacle { get; set; }

    /// <inheritdoc/>
    public StateLogAppend Append(ReadOnlySpan<MetadataRecord> records, long nowMs)
    {
        if (!node.IsLeader)
        {
            return new StateLogAppend(ErrorCode.NotController, -1);
        }

        _bytes.Reset();
        MetadataBatches.Write(_bytes, node.EndOffset, node.LeaderEpoch, records, nowMs);
        Failure = Obstacle ?? Write(records, nowMs);
        if (Failure is not null)
        {
            return new StateLogAppend(ErrorCode.KafkaStorageError, -1);
        }

        node.OnAppended(records.Length);
        return new StateLogAppend(ErrorCode.None, node.EndOffset - 1);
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
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            throw new FatalException($"the metadata image no longer matches the log: {e.Message}", e);
        }
    }
}
