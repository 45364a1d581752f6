using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Log;
using Barnabas.Log.Producers;
using Barnabas.Messages;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Faults;

/// <summary>A single-node bug that is planted at a seam, with the effect that it would have in production code.</summary>
internal enum PlantedBug
{
    None,

    /// <summary>An acks=all append is acknowledged before the high watermark has passed it.</summary>
    AcknowledgedBeforeHighWatermark,

    /// <summary>An append to a topic with flush on ack is acknowledged before the flush.</summary>
    AcknowledgedBeforeFlush,

    /// <summary>A parked fetch is not woken when data arrives.</summary>
    LostWakeUp,

    /// <summary>The fsync of a segment does nothing.</summary>
    SegmentSyncSkipped,

    /// <summary>The fsync of a partition directory does nothing.</summary>
    DirectorySyncSkipped,

    /// <summary>A log view is published before its bytes are in the file.</summary>
    ViewBeforeWrite,

    /// <summary>The fsync of the quorum state file does nothing.</summary>
    VoteNotSynced,

    /// <summary>The fsync of the metadata log does nothing.</summary>
    MetadataSyncSkipped,

    /// <summary>
    /// Each index entry of a sealed segment points to the position of the next entry. This is harmless in the offset index alone, because
    /// the reader verifies the offset that it finds.
    /// </summary>
    IndexOffByOne,

    /// <summary>The producer snapshot written at a segment roll is empty.</summary>
    ProducerStateLostAtRoll,

    /// <summary>A log is truncated in the middle of a batch.</summary>
    TruncationMidBatch,

    /// <summary>The clean-shutdown file is written before the logs are closed.</summary>
    CleanFlagEarly,

    /// <summary>The recovery point advances before the flush.</summary>
    CheckpointBeforeFlush,

    /// <summary>A compacted segment replaces the old segments before it is flushed.</summary>
    SwapBeforeSync,

    /// <summary>A tombstone is removed by the first compaction, before <c>delete.retention.ms</c> has passed.</summary>
    TombstoneDroppedEarly,

    /// <summary>The oldest of several open transactions does not hold back the last stable offset.</summary>
    StableOffsetTooHigh,

    /// <summary>The log forgets an open transaction when retention deletes its first record.</summary>
    RetentionPastOpenTransaction,
}

/// <summary>Plants the <see cref="PlantedBug"/> bugs. Stateless.</summary>
internal static class PlantedBugs
{
    /// <summary>Plants a disk bug.</summary>
    public static void Prepare(PlantedBug bug, SimDisk disk)
    {
        switch (bug)
        {
            case PlantedBug.SegmentSyncSkipped:
                disk.SkipsSync = path => path.EndsWith(".log", StringComparison.Ordinal) && !IsMetadata(path);
                break;
            case PlantedBug.MetadataSyncSkipped:
                disk.SkipsSync = path => path.EndsWith(".log", StringComparison.Ordinal) && IsMetadata(path);
                break;
            case PlantedBug.DirectorySyncSkipped:
                disk.SkipsSync = path => Path.GetFileName(path).StartsWith("topic", StringComparison.Ordinal);
                break;
            case PlantedBug.IndexOffByOne:
                disk.Rewrites = (path, bytes) =>
                    IsTopic(path) && path.EndsWith(".index.tmp", StringComparison.Ordinal) ? ShiftEntries(bytes, keyBytes: 4)
                    : IsTopic(path) && path.EndsWith(".timeindex.tmp", StringComparison.Ordinal) ? ShiftEntries(bytes, keyBytes: 8)
                    : bytes;
                break;
            case PlantedBug.ProducerStateLostAtRoll:
                disk.Rewrites = (path, bytes) => path.EndsWith(".snapshot.tmp", StringComparison.Ordinal) ? CreateEmptySnapshot() : bytes;
                break;
            case PlantedBug.TruncationMidBatch:
                disk.TruncatesTo = (path, length) =>
                    IsTopic(path) && path.EndsWith(".log", StringComparison.Ordinal) ? Math.Max(0, length - 7) : length;
                break;
            case PlantedBug.SwapBeforeSync:
                disk.SkipsSync = path => path.EndsWith(".cleaned", StringComparison.Ordinal);
                break;
            case PlantedBug.VoteNotSynced:
                disk.SkipsSync = path => path.EndsWith("quorum-state.tmp", StringComparison.Ordinal);
                break;
            case PlantedBug.ViewBeforeWrite:
                disk.DelaysWrite = path => path.EndsWith(".log", StringComparison.Ordinal) && !IsMetadata(path);
                break;
        }
    }

    /// <summary>Adjusts the log configuration so that a short run has many segments, and plants configuration bugs.</summary>
    public static Func<LogConfig, LogConfig> AdjustLogConfig(PlantedBug bug, int segmentBytes) =>
        config =>
            config with
            {
                SegmentBytes = segmentBytes,
                IndexIntervalBytes = 300,
                FileDeleteDelayMs = 200,
                MinCleanableDirtyRatio = 0.1,
                DeleteRetentionMs = bug == PlantedBug.TombstoneDroppedEarly ? 0 : config.DeleteRetentionMs,
                FlushOnAck = config.FlushOnAck && bug != PlantedBug.AcknowledgedBeforeFlush,
            };

    /// <summary>Wraps a handler if the bug affects it.</summary>
    public static IRequestHandler Wrap(PlantedBug bug, IRequestHandler handler) =>
        bug == PlantedBug.AcknowledgedBeforeHighWatermark && handler.Key == ApiKey.Produce ? new IgnoreAcksHandler(handler) : handler;

    /// <summary>Makes the replica forget its parked fetches on every second append.</summary>
    public static void LoseWakeUps(Replica replica)
    {
        var loop = replica.Shard.Loop;
        var endTurn = loop.TurnEnd!;
        var seen = replica.View.LogEndOffset;
        var forgets = false;
        loop.TurnEnd = () =>
        {
            if (replica.Log.LogEndOffset != seen)
            {
                seen = replica.Log.LogEndOffset;
                forgets = !forgets;
                if (forgets)
                {
                    PrivateField<FetchWaiters, LoopWaiters[]>.Set(replica.Waiters, []);
                }
            }

            endTurn();
        };
    }

    /// <summary>Applies the bug to a replica after every step.</summary>
    public static void AfterStep(PlantedBug bug, Replica replica)
    {
        var open = GetOpenTransactions(replica.Log.Producers.Transactions);
        switch (bug)
        {
            case PlantedBug.CheckpointBeforeFlush:
                SetRecoveryPoint(replica.Log, replica.View.LogEndOffset);
                break;
            case PlantedBug.StableOffsetTooHigh when open.Count > 1:
                open.Sort((one, other) => other.FirstOffset.CompareTo(one.FirstOffset));
                break;
            case PlantedBug.RetentionPastOpenTransaction when open is [var oldest] && oldest.FirstOffset < replica.View.LogStartOffset:
                // Only the first entry counts. Removing the transaction instead would fail an internal check at its marker.
                open.Insert(0, (long.MaxValue, -1));
                break;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_" + nameof(PartitionLog.RecoveryPoint))]
    private static extern void SetRecoveryPoint(PartitionLog log, long offset);

    private static List<(long FirstOffset, long ProducerId)> GetOpenTransactions(OpenTransactions transactions) =>
        PrivateField<OpenTransactions, List<(long, long)>>.Get(transactions);

    // Each entry is a key followed by a four-byte target.
    private static byte[] ShiftEntries(byte[] index, int keyBytes)
    {
        var entryBytes = keyBytes + 4;
        for (var at = keyBytes; at + entryBytes + 4 <= index.Length; at += entryBytes)
        {
            index.AsSpan(at + entryBytes, 4).CopyTo(index.AsSpan(at));
        }

        return index;
    }

    // The snapshot holds version 1, the checksum and a count of zero.
    private static byte[] CreateEmptySnapshot()
    {
        var bytes = new byte[10];
        bytes[1] = 1;
        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(2), Crc32C.Compute(bytes.AsSpan(6)));
        return bytes;
    }

    private static bool IsTopic(string path) => path.Contains("topic", StringComparison.Ordinal);

    private static bool IsMetadata(string path) => path.Contains("__cluster_metadata", StringComparison.Ordinal);

    /// <summary>Rewrites acks=all to acks=1.</summary>
    private sealed class IgnoreAcksHandler(IRequestHandler produce) : IRequestHandler
    {
        public ApiKey Key => ApiKey.Produce;

        public void Handle(Request request)
        {
            // The acks field follows the null transactional ID, which takes one byte in flexible versions and two otherwise.
            var acks = request.Lease.Span.Slice(request.BodyOffset + (request.ApiVersion >= 9 ? 1 : 2), 2);
            if (acks is [0xFF, 0xFF])
            {
                acks[0] = 0;
                acks[1] = 1;
            }

            produce.Handle(request);
        }
    }
}
