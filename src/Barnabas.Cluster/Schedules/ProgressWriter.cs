using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Appends the leader's own records to a schedule partition. They change the state in the same way as a client's records: through the
/// replica's append. Owned by the replica's shard.
/// </summary>
internal sealed class ProgressWriter(ScheduleLeader leader)
{
    /// <summary>The size at which a batch of released or copied records is full.</summary>
    public int MaxBatchBytes => Math.Min(1 << 20, leader.Replica.State.Config.SegmentBytes / 4);

    /// <summary>Appends the records that <paramref name="write"/> adds, if there are any, as one atomic batch.</summary>
    public bool TryAppend(Action<ScheduledRecordWriter> write)
    {
        var replica = leader.Replica;
        var nowMs = leader.Loop.NowWallMs;
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        using var writer = new ScheduledRecordWriter(batch, replica.Partition.Topic, replica.Partition.Partition, nowMs);
        batch.Begin(new BatchOptions { LogAppendTimeMs = nowMs });
        write(writer);
        if (batch.Count == 0)
        {
            return true;
        }

        batch.End();
        var part = new PartitionAppend { Origin = AppendOrigin.Coordinator };
        part.ReplaceBatch(bytes.Written);
        replica.Append(part);

        // The staged bytes must be written before they are freed.
        replica.PublishStaged();
        var error = part.Error;
        part.Reset();
        if (error != ErrorCode.None)
        {
            leader.ReportStalled($"the leader cannot append to the partition: {error.ProtocolName()}");
        }

        return error == ErrorCode.None;
    }
}
