using Barnabas.Base;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>Iterates over the topics and partitions of a Fetch request in wire order.</summary>
public ref struct FetchCursor
{
    private readonly short _version;
    private TopicIterator _walk;

    internal FetchCursor(ReadOnlySpan<byte> frame, int topicsOffset, short version)
    {
        _version = version;
        _walk = new TopicIterator(frame, topicsOffset, hasIds: version >= 13, isFlexible: version >= 12);
    }

    /// <summary>The topic name in UTF-8. Empty from version 13 on.</summary>
    public readonly ReadOnlySpan<byte> TopicName => _walk.TopicName;

    /// <summary>The topic ID. Zero up to version 12.</summary>
    public readonly Uuid TopicId => _walk.TopicId;

    /// <summary>The number of partitions of the current topic.</summary>
    public readonly int PartitionCount => _walk.PartitionCount;

    public int Partition { get; private set; }

    /// <summary>The leader epoch known to the fetcher, or -1.</summary>
    public int CurrentLeaderEpoch { get; private set; }

    /// <summary>The offset to read from.</summary>
    public long FetchOffset { get; private set; }

    /// <summary>The epoch of the fetcher's last record, or -1.</summary>
    public int LastFetchedEpoch { get; private set; }

    /// <summary>A follower's log start offset, or -1 for a consumer.</summary>
    public long LogStartOffset { get; private set; }

    /// <summary>The maximum number of bytes to return for the partition.</summary>
    public int PartitionMaxBytes { get; private set; }

    /// <summary>A KRaft replica's directory ID, or zero if absent.</summary>
    public Uuid ReplicaDirectoryId { get; private set; }

    /// <summary>The high watermark known to a follower, or <see cref="long.MaxValue"/> if absent.</summary>
    public long HighWatermark { get; private set; }

    internal readonly int TopicsLeft => _walk.TopicsLeft;

    /// <summary>Advances to the next topic, skipping any remaining partitions. Returns false after the last.</summary>
    public bool NextTopic()
    {
        while (NextPartition()) { }

        return _walk.NextTopic(minPartitionBytes: 16);
    }

    /// <summary>Advances to the topic's next partition. Returns false after the last.</summary>
    public bool NextPartition()
    {
        if (!_walk.NextPartition())
        {
            return false;
        }

        Partition = _walk.Reader.ReadInt32();
        CurrentLeaderEpoch = _version >= 9 ? _walk.Reader.ReadInt32() : -1;
        FetchOffset = _walk.Reader.ReadInt64();
        LastFetchedEpoch = _version >= 12 ? _walk.Reader.ReadInt32() : -1;
        LogStartOffset = _version >= 5 ? _walk.Reader.ReadInt64() : -1;
        PartitionMaxBytes = _walk.Reader.ReadInt32();
        ReplicaDirectoryId = Uuid.Zero;
        HighWatermark = long.MaxValue;
        if (_walk.IsFlexible)
        {
            ReadTags();
        }

        return true;
    }

    /// <summary>Skips all remaining topics and returns the end position.</summary>
    internal int SkipToEnd()
    {
        while (NextTopic()) { }

        return _walk.Reader.Position;
    }

    private void ReadTags()
    {
        for (var n = Codec.ReadTagCount(ref _walk.Reader); n > 0; n--)
        {
            var t = Codec.ReadTag(ref _walk.Reader, out var tag);
            if (tag == 0 && _version >= 17)
            {
                ReplicaDirectoryId = t.ReadUuid();
                Codec.EndTag(t, tag);
            }
            else if (tag == 1 && _version >= 18)
            {
                HighWatermark = t.ReadInt64();
                Codec.EndTag(t, tag);
            }
        }
    }
}

/// <summary>Iterates over the partitions that a Fetch request removes from its session.</summary>
public ref struct ForgottenTopicsCursor
{
    private TopicIterator _walk;

    // The list of forgotten topics does not exist before version 7.
    internal ForgottenTopicsCursor(ReadOnlySpan<byte> frame, int offset, short version) =>
        _walk = new TopicIterator(frame, offset, hasIds: version >= 13, isFlexible: version >= 12, isPresent: version >= 7);

    /// <summary>The topic name in UTF-8. Empty from version 13 on.</summary>
    public readonly ReadOnlySpan<byte> TopicName => _walk.TopicName;

    /// <summary>The topic ID. Zero up to version 12.</summary>
    public readonly Uuid TopicId => _walk.TopicId;

    public int Partition { get; private set; }

    /// <summary>Advances to the next topic, skipping any remaining partitions. Returns false after the last.</summary>
    public bool NextTopic()
    {
        while (NextPartition()) { }

        return _walk.NextTopic(minPartitionBytes: 4);
    }

    /// <summary>Advances to the topic's next partition. Returns false after the last.</summary>
    public bool NextPartition()
    {
        if (!_walk.NextPartition())
        {
            return false;
        }

        Partition = _walk.Reader.ReadInt32();
        return true;
    }

    /// <summary>Skips all remaining topics and returns the end position.</summary>
    internal int SkipToEnd()
    {
        while (NextTopic()) { }

        return _walk.Reader.Position;
    }
}
