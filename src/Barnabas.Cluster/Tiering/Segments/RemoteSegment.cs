using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Tiering.Segments;

/// <summary>
/// The life of a remote segment, numbered as in <c>__remote_log_metadata</c>. A segment never returns to an earlier state.
/// </summary>
public enum RemoteSegmentState : sbyte
{
    CopyStarted,
    CopyFinished,
    DeleteStarted,
    DeleteFinished,
}

/// <summary>A partition of one incarnation of a topic. Immutable.</summary>
public sealed record RemotePartition(string Topic, Uuid TopicId, int Index)
{
    /// <summary>Returns the partition of <c>__remote_log_metadata</c> that has this partition's records.</summary>
    public int GetMetadataPartition(int partitionCount)
    {
        static int Fold(ulong half) => (int)(half ^ (half >> 32));

        Span<byte> bytes = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, ((((31 + Fold(TopicId.Low)) * 31) + Fold(TopicId.High)) * 31) + Index);
        return (int)(Murmur2.Hash(bytes) & int.MaxValue) % partitionCount;
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Topic}-{Index}";
}

/// <summary>One attempt to store a segment in tiered storage. Immutable.</summary>
/// <param name="Partition">The segment's partition.</param>
/// <param name="Id">The ID of the attempt.</param>
/// <param name="StartOffset">The segment's base offset.</param>
/// <param name="EndOffset">The first offset after the segment.</param>
/// <param name="Epochs">The leader epochs within the segment, in order. There is at least one.</param>
public sealed record RemoteSegment(RemotePartition Partition, Uuid Id, long StartOffset, long EndOffset, EpochEntry[] Epochs)
{
    public required int SizeBytes { get; init; }

    public required long MaxTimestampMs { get; init; }

    /// <summary>Whether the segment has a transaction index, because some of its markers abort transactions.</summary>
    public bool HasAborts { get; init; }

    public RemoteSegmentState State { get; init; }

    /// <summary>The event time of the metadata record that has set the state.</summary>
    public long ChangedMs { get; init; }

    /// <summary>
    /// The first half of the ID. The segments of a series come from one leader between two elections or truncations, so they never
    /// contradict each other.
    /// </summary>
    public ulong Series => Id.High;

    public int LastEpoch => Epochs[^1].Epoch;

    /// <summary>
    /// Returns the offset below which the segment has the same records as a log. An unclean election can make that less than its end. Two
    /// logs that share an epoch are equal up to the earlier end of that epoch.
    /// </summary>
    public long FindValidEnd(LeaderEpochs history)
    {
        var end = EndOffset;
        for (var i = Epochs.Length - 1; i >= 0; i--)
        {
            if (history.FindEnd(Epochs[i].Epoch) is >= 0 and var localEnd)
            {
                return Math.Min(end, localEnd);
            }

            end = Epochs[i].StartOffset;
        }

        return StartOffset;
    }
}

/// <summary>What the metadata says about one partition. Immutable.</summary>
/// <param name="All">The segments whose deletion has not finished, by start offset. They may overlap.</param>
/// <param name="DeletedEnd">The highest end offset of a finished copy that was deleted without a replacement, or 0.</param>
public sealed record RemoteSegments(RemoteSegment[] All, long DeletedEnd)
{
    public static RemoteSegments None { get; } = new([], 0);

    /// <summary>Identifies the replay that produced this list. Within one replay, only a deletion removes a segment.</summary>
    public object? Replay { get; init; }

    /// <summary>Returns the current state of a segment, or null if it is not listed.</summary>
    public RemoteSegmentState? FindState(RemoteSegment segment) => Array.FindLast(All, each => each.Id == segment.Id)?.State;
}
