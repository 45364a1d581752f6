using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>
/// A Fetch response over the bytes of its frame, versions 12 to 18, for who follows partitions. <see cref="Parse"/> checks all of it once
/// and
/// allocates nothing; the cursor then cannot fail. Valid as long as the frame is.
/// </summary>
public readonly ref struct FetchResponseView
{
    private const short LowestVersion = 12, FirstVersionOfIds = 13;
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
        _hasIds = version >= FirstVersionOfIds;
        Error = (ErrorCode)r.ReadInt16();
        SessionId = r.ReadInt32();
        _topics = r.Position;
        r.Skip(Cursor().PassAll() - r.Position);
        Codec.SkipTags(ref r);
    }

    /// <summary>The outcome of the whole request.</summary>
    public ErrorCode Error { get; }

    /// <summary>The session that the leader has made or keeps; 0 for none.</summary>
    public int SessionId { get; }

    /// <summary>Checks and reads a response whose body begins at <paramref name="bodyOffset"/>.</summary>
    /// <exception cref="MalformedException">The bytes do not follow the schema.</exception>
    public static FetchResponseView Parse(ReadOnlySpan<byte> frame, int bodyOffset, short version) => new(frame, bodyOffset, version);

    /// <summary>Begins at the first topic.</summary>
    public FetchResponseCursor Cursor() => new(_frame, _topics, _hasIds);
}

/// <summary>Goes over the topics and partitions of a Fetch response in the order of the wire.</summary>
public ref struct FetchResponseCursor
{
    private const int LeastPartitionBytes = 37;
    private TopicWalk _walk;
    private int _abortedAt;

    internal FetchResponseCursor(ReadOnlySpan<byte> frame, int topicsOffset, bool hasIds) =>
        _walk = new TopicWalk(frame, topicsOffset, hasIds, isFlexible: true);

    /// <summary>The topic's id; zero in version 12.</summary>
    public readonly Uuid TopicId => _walk.TopicId;

    /// <summary>The topic's name in UTF-8; empty from version 13 on.</summary>
    public readonly ReadOnlySpan<byte> TopicName => _walk.TopicName;

    /// <summary>Index of the partition.</summary>
    public int Partition { get; private set; }

    /// <summary>The outcome for the partition.</summary>
    public ErrorCode Error { get; private set; }

    /// <summary>The leader's high watermark, -1 on error.</summary>
    public long HighWatermark { get; private set; }

    /// <summary>First offset of the leader's log, -1 on error.</summary>
    public long LogStartOffset { get; private set; }

    /// <summary>Where the first open transaction begins, or the high watermark; -1 on error.</summary>
    public long LastStableOffset { get; private set; }

    /// <summary>Transactions that were aborted and have records in the answer; none for who reads uncommitted.</summary>
    public int AbortedCount { get; private set; }

    /// <summary>The broker to ask instead of this one, -1 for none.</summary>
    public int PreferredReadReplica { get; private set; }

    /// <summary>Where the asker's log parts from the leader's: the last epoch that both have; -1 where it does not.</summary>
    public int DivergingEpoch { get; private set; }

    /// <summary>End offset of that epoch at the leader.</summary>
    public long DivergingEndOffset { get; private set; }

    /// <summary>Where the records begin in the frame.</summary>
    public int RecordsAt { get; private set; }

    /// <summary>Bytes of the records; the last batch may be cut off.</summary>
    public int RecordsLength { get; private set; }

    /// <summary>A copy of the aborted transactions, in the order of the wire.</summary>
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

    /// <summary>Moves to the next topic, passing over partitions not looked at; false after the last.</summary>
    public bool NextTopic()
    {
        while (NextPartition())
        {
        }

        return _walk.NextTopic(LeastPartitionBytes);
    }

    /// <summary>Moves to the next partition of the topic; false after the last.</summary>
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
        AbortedCount = Math.Max(0, Codec.ReadCount(ref r, f: true, least: 17));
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
        (DivergingEpoch, DivergingEndOffset) = (-1, -1);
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

    /// <summary>Goes to the end of the topics and returns where that is.</summary>
    internal int PassAll()
    {
        while (NextTopic())
        {
        }

        return _walk.Reader.Position;
    }
}
