using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Messages.Views;

/// <summary>
/// The topic iteration that the Produce and Fetch cursors share: counts, names or IDs, and each topic's tagged fields. The cursors read the
/// partition fields.
/// </summary>
internal ref struct TopicIterator
{
    /// <summary>The reader, which is positioned at a partition's fields after <see cref="NextPartition"/>.</summary>
    public ByteReader Reader;
    private readonly bool _hasIds;
    private int _partitionsLeft;
    private bool _inTopic;

    /// <summary>
    /// Starts at the topic count. If <paramref name="isPresent"/> is false, because the version has no such list, nothing is read and there
    /// are no topics.
    /// </summary>
    public TopicIterator(ReadOnlySpan<byte> frame, int topicsOffset, bool hasIds, bool isFlexible, bool isPresent = true)
    {
        Reader = new ByteReader(frame);
        Reader.Skip(topicsOffset);
        _hasIds = hasIds;
        IsFlexible = isFlexible;
        TopicsLeft = isPresent
            ? ViewText.ReadCount(
                ref Reader,
                isFlexible,
                minElementBytes: hasIds ? 18
                    : isFlexible ? 3
                    : 6
            )
            : 0;
    }

    public bool IsFlexible { get; }

    public ReadOnlySpan<byte> TopicName { get; private set; }

    public Uuid TopicId { get; private set; }

    public int PartitionCount { get; private set; }

    public int TopicsLeft { get; private set; }

    /// <summary>Advances to the next topic, after all partitions of the current one have been read. Returns false after the last.</summary>
    public bool NextTopic(int minPartitionBytes)
    {
        if (TopicsLeft == 0)
        {
            return false;
        }

        TopicsLeft--;
        _inTopic = true;
        if (_hasIds)
        {
            TopicId = Reader.ReadUuid();
        }
        else
        {
            TopicName = ViewText.Read(ref Reader, IsFlexible);
        }

        PartitionCount = ViewText.ReadCount(ref Reader, IsFlexible, minPartitionBytes);
        _partitionsLeft = PartitionCount;
        return true;
    }

    /// <summary>
    /// Advances to the next partition's fields. After the last partition, skips the topic's tagged fields and returns false.
    /// </summary>
    public bool NextPartition()
    {
        if (_partitionsLeft > 0)
        {
            _partitionsLeft--;
            return true;
        }

        if (_inTopic)
        {
            _inTopic = false;
            ViewText.SkipTags(ref Reader, IsFlexible);
        }

        return false;
    }
}
