using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Reading;
using Barnabas.Messages;

namespace Barnabas.Cluster.Tiering.Segments;

/// <summary>
/// The result of replaying one partition of <c>__remote_log_metadata</c>. Repeated and late records have no effect, because a write that
/// has timed out is repeated. Owned by the loop that reads the partition.
/// </summary>
/// <param name="topicId">The ID of the metadata topic.</param>
public sealed class RemoteMetadataState(Uuid topicId)
{
    private const sbyte SnapshotVersion = 1;

    private static readonly Comparer<RemoteSegment> Order = Comparer<RemoteSegment>.Create(
        (first, second) => (first.StartOffset, first.Id).CompareTo((second.StartOffset, second.Id))
    );

    private readonly Dictionary<RemotePartition, PartitionState> _partitions = [];
    private readonly Dictionary<Uuid, RemoteSegment> _segments = [];

    public Uuid TopicId => topicId;

    /// <summary>The offset of the next record to replay.</summary>
    public long NextOffset { get; private set; }

    /// <summary>The CRC of the batch before <see cref="NextOffset"/>, which shows whether the topic still has that batch.</summary>
    public uint LastCrc { get; private set; }

    public int SegmentCount => _segments.Count;

    /// <summary>The partitions that have segments.</summary>
    public IEnumerable<RemotePartition> Partitions => _partitions.Where(each => each.Value.Segments.Count > 0).Select(each => each.Key);

    /// <summary>Parses the result of <see cref="CreateSnapshot"/>.</summary>
    /// <exception cref="MalformedException">The snapshot is corrupt, or has another version.</exception>
    public static RemoteMetadataState FromSnapshot(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.ReadUInt32() != Crc32C.Compute(bytes[sizeof(uint)..]) || reader.ReadInt8() != SnapshotVersion)
        {
            throw new MalformedException("the checksum or the version is wrong");
        }

        var state = new RemoteMetadataState(reader.ReadUuid()) { NextOffset = reader.ReadInt64(), LastCrc = reader.ReadUInt32() };
        while (reader.Remaining > 0)
        {
            state.Apply(ref reader);
        }

        return state;
    }

    /// <summary>Returns a CRC-32C, a version, the topic ID, the next offset, the last CRC, and a record for each segment.</summary>
    public byte[] CreateSnapshot()
    {
        using var writer = new ByteWriter();
        writer.WriteUInt32(0);
        writer.WriteInt8(SnapshotVersion);
        writer.WriteUuid(topicId);
        writer.WriteInt64(NextOffset);
        writer.WriteUInt32(LastCrc);
        foreach (var segment in _partitions.Values.SelectMany(each => each.Segments.Append(each.LastDeleted)).OfType<RemoteSegment>())
        {
            RemoteSegmentCodec.Describe(segment, brokerId: -1, segment.ChangedMs).Write(writer);
        }

        BinaryPrimitives.WriteUInt32BigEndian(writer.At(0, sizeof(uint)), Crc32C.Compute(writer.Written[sizeof(uint)..]));
        return writer.Written.ToArray();
    }

    /// <summary>Returns a partition's segments. The result is the same instance until they change.</summary>
    public RemoteSegments GetSegments(RemotePartition partition) =>
        _partitions.TryGetValue(partition, out var state)
            ? state.Published ??= new([.. state.Segments], state.LastDeleted?.EndOffset ?? 0) { Replay = state }
            : RemoteSegments.None;

    /// <summary>
    /// Replays the complete batches of a fetch. Clients can write to the topic, so an invalid record is skipped and reported. That is safe,
    /// because missing metadata causes errors and never a deletion.
    /// </summary>
    /// <exception cref="MalformedException">A batch is corrupt. Another replica may have it intact.</exception>
    public void Replay(ReadOnlySpan<byte> bytes, Action<long, MalformedException> onSkipped) =>
        BatchReplay.Run(
            bytes,
            (record, offset) =>
            {
                try
                {
                    var value = new ByteReader(record.Value.Span);
                    if (value.Remaining > 0)
                    {
                        Apply(ref value);
                    }
                }
                catch (MalformedException e)
                {
                    onSkipped(offset, e);
                }
            },
            batch => (NextOffset, LastCrc) = (batch.NextOffset, batch.Crc)
        );

    private void Apply(ref ByteReader reader)
    {
        switch (RemoteSegmentCodec.Read(ref reader))
        {
            case RemoteSegment segment:
                Add(segment);
                break;
            case RemoteLogSegmentMetadataUpdateRecord update when _segments.TryGetValue(update.RemoteLogSegmentId.Id, out var known):
                Update(known, RemoteSegmentCodec.ParseState(update.RemoteLogSegmentState), update.EventTimestampMs);
                break;
        }
    }

    private void Add(RemoteSegment segment)
    {
        if (!_partitions.TryGetValue(segment.Partition, out var state))
        {
            _partitions.Add(segment.Partition, state = new PartitionState(segment.Partition));
        }

        // The segments of a partition share one name.
        segment = segment with { Partition = state.Partition };
        state.Published = null;
        if (segment.State == RemoteSegmentState.DeleteFinished)
        {
            state.LastDeleted = state.LastDeleted?.EndOffset > segment.EndOffset ? state.LastDeleted : segment;
        }
        else if (_segments.TryAdd(segment.Id, segment))
        {
            state.Segments.Insert(~state.Segments.BinarySearch(segment, Order), segment);
        }
    }

    private void Update(RemoteSegment segment, RemoteSegmentState next, long timeMs)
    {
        if (next <= segment.State)
        {
            return;
        }

        var state = _partitions[segment.Partition];
        var index = state.Segments.BinarySearch(segment, Order);
        if (segment.State == RemoteSegmentState.CopyFinished && !state.IsReplaced(index))
        {
            Add(segment with { State = RemoteSegmentState.DeleteFinished });
        }

        state.Published = null;
        if (next == RemoteSegmentState.DeleteFinished)
        {
            state.Segments.RemoveAt(index);
            _segments.Remove(segment.Id);
        }
        else
        {
            _segments[segment.Id] = state.Segments[index] = segment with { State = next, ChangedMs = timeMs };
        }
    }

    private sealed class PartitionState(RemotePartition partition)
    {
        public RemotePartition Partition => partition;

        public List<RemoteSegment> Segments { get; } = [];

        /// <summary>The segment that determines <see cref="RemoteSegments.DeletedEnd"/>.</summary>
        public RemoteSegment? LastDeleted { get; set; }

        public RemoteSegments? Published { get; set; }

        /// <summary>
        /// Returns whether finished neighbors cover a segment, whose deletion then says nothing about the log start offset.
        /// </summary>
        public bool IsReplaced(int index)
        {
            const int MaxDistance = 16;
            var covered = Segments[index].StartOffset;
            for (var i = Math.Max(0, index - MaxDistance); i < Math.Min(Segments.Count, index + MaxDistance); i++)
            {
                if (i != index && Segments[i] is { State: RemoteSegmentState.CopyFinished } other && other.StartOffset <= covered)
                {
                    covered = Math.Max(covered, other.EndOffset);
                }
            }

            return covered >= Segments[index].EndOffset;
        }
    }
}
