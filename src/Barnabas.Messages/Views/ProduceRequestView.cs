using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>
/// A zero-copy view of a Produce request, versions 3 to 13. <see cref="Parse"/> validates it once without allocating, so the cursor
/// cannot fail. Valid as long as the frame is.
/// <code>
/// var produce = ProduceRequestView.Parse(frame, header.BodyOffset, header.Version);
/// var cursor = produce.Cursor();
/// while (cursor.NextTopic())
/// {
///     // Use cursor.TopicName up to version 12, and cursor.TopicId from version 13 on.
///     while (cursor.NextPartition())
///     {
///         Append(cursor.Partition, frame.Slice(cursor.RecordsOffset, Math.Max(cursor.RecordsLength, 0)));
///     }
/// }
/// </code>
/// </summary>
public readonly ref struct ProduceRequestView
{
    private readonly ReadOnlySpan<byte> _frame;

    private ProduceRequestView(ReadOnlySpan<byte> frame, int bodyOffset, short version)
    {
        if (!ApiTable.Get(ApiKey.Produce).Supports(version))
        {
            throw new MalformedException($"ProduceRequest has no version {version}");
        }

        var f = version >= 9;
        var r = new ByteReader(frame);
        r.Skip(bodyOffset);
        _frame = frame;
        Version = version;
        TransactionalId = ViewText.ReadNullable(ref r, f, out var isNull);
        HasTransactionalId = !isNull;
        Acks = r.ReadInt16();
        TimeoutMs = r.ReadInt32();
        TopicsOffset = r.Position;
        var cursor = Cursor();
        EndOffset = cursor.SkipToEnd();
    }

    public short Version { get; }

    /// <summary>The transactional ID in UTF-8. Empty if it is null.</summary>
    public ReadOnlySpan<byte> TransactionalId { get; }

    /// <summary>Whether the transactional ID is not null.</summary>
    public bool HasTransactionalId { get; }

    /// <summary>0, 1, or -1 for the whole ISR. The handler rejects any other value.</summary>
    public short Acks { get; }

    /// <summary>How long to wait for replication.</summary>
    public int TimeoutMs { get; }

    /// <summary>
    /// The position of the topics in the frame, for creating a <see cref="ProduceCursor"/> after the view is out of scope.
    /// </summary>
    public int TopicsOffset { get; }

    /// <summary>The position of the request's end in the frame.</summary>
    public int EndOffset { get; }

    /// <summary>Validates the body that starts at <paramref name="bodyOffset"/>.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema, or the version does not exist.</exception>
    public static ProduceRequestView Parse(ReadOnlySpan<byte> frame, int bodyOffset, short version) => new(frame, bodyOffset, version);

    /// <summary>Returns a cursor positioned before the first topic.</summary>
    public ProduceCursor Cursor() => new(_frame, TopicsOffset, Version);
}

/// <summary>
/// Iterates over the topics and partitions of a Produce request in wire order. Positions are relative to the start of the frame.
/// </summary>
public ref struct ProduceCursor
{
    private TopicIterator _walk;

    /// <summary>Creates a cursor before the first topic of a request that a <see cref="ProduceRequestView"/> has validated.</summary>
    public ProduceCursor(ReadOnlySpan<byte> frame, int topicsOffset, short version) =>
        _walk = new TopicIterator(frame, topicsOffset, hasIds: version >= 13, isFlexible: version >= 9);

    /// <summary>The topic name in UTF-8. Empty from version 13 on.</summary>
    public readonly ReadOnlySpan<byte> TopicName => _walk.TopicName;

    /// <summary>The topic ID. Zero up to version 12.</summary>
    public readonly Uuid TopicId => _walk.TopicId;

    /// <summary>The number of partitions of the current topic.</summary>
    public readonly int PartitionCount => _walk.PartitionCount;

    public int Partition { get; private set; }

    /// <summary>The position of the partition's record batches in the frame.</summary>
    public int RecordsOffset { get; private set; }

    /// <summary>The size of the partition's record batches, or -1 for null.</summary>
    public int RecordsLength { get; private set; }

    /// <summary>The number of topics after the current one.</summary>
    public readonly int TopicsLeft => _walk.TopicsLeft;

    /// <summary>Advances to the next topic, skipping any remaining partitions. Returns false after the last.</summary>
    public bool NextTopic()
    {
        while (NextPartition()) { }

        return _walk.NextTopic(minPartitionBytes: _walk.IsFlexible ? 6 : 8);
    }

    /// <summary>Advances to the topic's next partition. Returns false after the last.</summary>
    public bool NextPartition()
    {
        if (!_walk.NextPartition())
        {
            return false;
        }

        Partition = _walk.Reader.ReadInt32();
        RecordsLength = Codec.ReadBytesLength(ref _walk.Reader, _walk.IsFlexible);
        RecordsOffset = _walk.Reader.Position;
        _walk.Reader.Skip(Math.Max(RecordsLength, 0));
        ViewText.SkipTags(ref _walk.Reader, _walk.IsFlexible);
        return true;
    }

    /// <summary>Skips the rest of the request and returns its end position.</summary>
    internal int SkipToEnd()
    {
        while (NextTopic()) { }

        ViewText.SkipTags(ref _walk.Reader, _walk.IsFlexible);
        return _walk.Reader.Position;
    }
}
