using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>
/// A zero-copy view of a Fetch response, versions 12 to 18, for followers and consumers. <see cref="Parse"/> validates it once without
/// allocating, so the cursor cannot fail. Valid as long as the frame is.
/// </summary>
public readonly ref struct FetchResponseView
{
    private const short LowestVersion = 12,
        FirstTopicIdVersion = 13;
    private readonly ReadOnlySpan<byte> _frame;
    private readonly int _topics;
    private readonly bool _hasIds;

    private FetchResponseView(ReadOnlySpan<byte> frame, int bodyOffset, short version)
    {
        Check.That(version >= LowestVersion);
        var r = new ByteReader(frame);
        r.Skip(bodyOffset);
        r.Skip(sizeof(int));
        _frame = frame;
        _hasIds = version >= FirstTopicIdVersion;
        Error = (ErrorCode)r.ReadInt16();
        SessionId = r.ReadInt32();
        _topics = r.Position;
        r.Skip(Cursor().SkipToEnd() - r.Position);
        Codec.SkipTags(ref r);
    }

    /// <summary>The top-level error.</summary>
    public ErrorCode Error { get; }

    /// <summary>The fetch session ID, or 0 for none.</summary>
    public int SessionId { get; }

    /// <summary>Validates the body that starts at <paramref name="bodyOffset"/>.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema.</exception>
    public static FetchResponseView Parse(ReadOnlySpan<byte> frame, int bodyOffset, short version) => new(frame, bodyOffset, version);

    /// <summary>Returns a cursor positioned before the first topic.</summary>
    public FetchResponseCursor Cursor() => new(_frame, _topics, _hasIds);
}

/// <summary>Iterates over the topics and partitions of a Fetch response in wire order.</summary>
public ref struct FetchResponseCursor
{
    private const int MinPartitionBytes = 37;
    private TopicIterator _walk;
    private int _abortedAt;

    internal FetchResponseCursor(ReadOnlySpan<byte> frame, int topicsOffset, bool hasIds) =>
        _walk = new TopicIterator(frame, topicsOffset, hasIds, isFlexible: true);

    /// <summary>The topic ID. Zero in version 12.</summary>
    public readonly Uuid TopicId => _walk.TopicId;

    /// <summary>The topic name in UTF-8. Empty from version 13 on.</summary>
    public readonly ReadOnlySpan<byte> TopicName => _walk.TopicName;

    public int Partition { get; private set; }

    public ErrorCode Error { get; private set; }

    /// <summary>The leader's high watermark, or -1 after an error.</summary>
    public long HighWatermark { get; private set; }

    /// <summary>The leader's log start offset, or -1 after an error.</summary>
    public long LogStartOffset { get; private set; }

    /// <summary>The leader's last stable offset, or -1 after an error.</summary>
    public long LastStableOffset { get; private set; }

    /// <summary>The number of aborted transactions that overlap the records. Always 0 for <c>read_uncommitted</c>.</summary>
    public int AbortedCount { get; private set; }

    /// <summary>The broker to fetch from instead, or -1.</summary>
    public int PreferredReadReplica { get; private set; }

    /// <summary>If the fetcher's log diverges from the leader's, the last epoch that they share. Otherwise -1.</summary>
    public int DivergingEpoch { get; private set; }

    /// <summary>The leader's end offset for the diverging epoch.</summary>
    public long DivergingEndOffset { get; private set; }

    /// <summary>The position of the records in the frame.</summary>
    public int RecordsAt { get; private set; }

    /// <summary>The size of the records. The last batch may be truncated.</summary>
    public int RecordsLength { get; private set; }

    /// <summary>Returns a copy of the aborted transactions, in wire order.</summary>
    public readonly AbortedTransaction[] CopyAborted()
    {
        var aborted = new AbortedTransaction[AbortedCount];
        var r = new ByteReader(_walk.Reader.Bytes[_abortedAt..]);
        for (var i = 0; i < aborted.Length; i++)
        {
            aborted[i] = new AbortedTransaction(r.ReadInt64(), r.ReadInt64());
            Codec.SkipTags(ref r);
        }

        return aborted;
    }

    /// <summary>Advances to the next topic, skipping any remaining partitions. Returns false after the last.</summary>
    public bool NextTopic()
    {
        while (NextPartition()) { }

        return _walk.NextTopic(MinPartitionBytes);
    }

    /// <summary>Advances to the topic's next partition. Returns false after the last.</summary>
    public bool NextPartition()
    {
        if (!_walk.NextPartition())
        {
            return false;
        }

        ref var r = ref _walk.Reader;
        Partition = r.ReadInt32();
        Error = (ErrorCode)r.ReadInt16();
        HighWatermark = r.ReadInt64();
        LastStableOffset = r.ReadInt64();
        LogStartOffset = r.ReadInt64();
        AbortedCount = Math.Max(0, Codec.ReadCount(ref r, f: true, minElementBytes: 17));
        _abortedAt = r.Position;
        for (var aborted = AbortedCount; aborted > 0; aborted--)
        {
            r.Skip(2 * sizeof(long));
            Codec.SkipTags(ref r);
        }

        PreferredReadReplica = r.ReadInt32();
        RecordsLength = Math.Max(0, Codec.ReadBytesLength(ref r, f: true));
        RecordsAt = r.Position;
        r.Skip(RecordsLength);
        DivergingEpoch = -1;
        DivergingEndOffset = -1;
        for (var n = Codec.ReadTagCount(ref r); n > 0; n--)
        {
            var t = Codec.ReadTag(ref r, out var tag);
            if (tag == 0)
            {
                DivergingEpoch = t.ReadInt32();
                DivergingEndOffset = t.ReadInt64();
                Codec.SkipTags(ref t);
                Codec.EndTag(t, tag);
            }
        }

        return true;
    }

    /// <summary>Skips all remaining topics and returns the end position.</summary>
    internal int SkipToEnd()
    {
        while (NextTopic()) { }

        return _walk.Reader.Position;
    }
}
