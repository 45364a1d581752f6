using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>
/// A zero-copy view of a Fetch request, versions 4 to 18. <see cref="Parse"/> validates it once without allocating, so the cursors cannot
/// fail. Valid as long as the frame is.
/// <code>
/// var fetch = FetchRequestView.Parse(frame, header.BodyOffset, header.Version);
/// var topics = fetch.Cursor();
/// while (topics.NextTopic())
/// {
///     while (topics.NextPartition())
///     {
///         Read(topics.TopicId, topics.Partition, topics.FetchOffset, topics.PartitionMaxBytes);
///     }
/// }
///
/// var forgotten = fetch.ForgottenCursor();
/// while (forgotten.NextTopic())
/// {
///     while (forgotten.NextPartition())
///     {
///         session.Remove(forgotten.TopicId, forgotten.Partition);
///     }
/// }
/// </code>
/// </summary>
public readonly ref struct FetchRequestView
{
    private readonly ReadOnlySpan<byte> _frame;
    private readonly int _topics;
    private readonly int _forgotten;

    private FetchRequestView(ReadOnlySpan<byte> frame, int bodyOffset, short version)
    {
        if (!ApiTable.Get(ApiKey.Fetch).Supports(version))
        {
            throw new MalformedException($"FetchRequest has no version {version}");
        }

        var r = new ByteReader(frame);
        r.Skip(bodyOffset);
        _frame = frame;
        Version = version;
        ReplicaId = version <= 14 ? r.ReadInt32() : -1;
        ReplicaEpoch = -1;
        MaxWaitMs = r.ReadInt32();
        MinBytes = r.ReadInt32();
        MaxBytes = r.ReadInt32();
        IsolationLevel = r.ReadInt8();
        SessionId = version >= 7 ? r.ReadInt32() : 0;
        SessionEpoch = version >= 7 ? r.ReadInt32() : -1;
        _topics = r.Position;
        var topics = Cursor();
        TopicCount = topics.TopicsLeft;
        r.Skip(topics.SkipToEnd() - r.Position);
        _forgotten = r.Position;
        if (version >= 7)
        {
            r.Skip(ForgottenCursor().SkipToEnd() - r.Position);
        }

        RackId = version >= 11 ? ViewText.Read(ref r, version >= 12) : default;
        for (var n = version >= 12 ? Codec.ReadTagCount(ref r) : 0; n > 0; n--)
        {
            var t = Codec.ReadTag(ref r, out var tag);
            if (tag == 0)
            {
                ClusterId = ViewText.ReadNullable(ref t, f: true, out var isNull);
                HasClusterId = !isNull;
                Codec.EndTag(t, tag);
            }
            else if (tag == 1 && version >= 15)
            {
                ReplicaId = t.ReadInt32();
                ReplicaEpoch = t.ReadInt64();
                Codec.SkipTags(ref t);
                Codec.EndTag(t, tag);
            }
        }

        EndOffset = r.Position;
    }

    public short Version { get; }

    /// <summary>A follower's node ID, or -1 for a consumer.</summary>
    public int ReplicaId { get; }

    /// <summary>A follower's broker epoch, or -1 if absent.</summary>
    public long ReplicaEpoch { get; }

    /// <summary>How long to wait for <see cref="MinBytes"/>.</summary>
    public int MaxWaitMs { get; }

    /// <summary>The number of bytes to wait for.</summary>
    public int MinBytes { get; }

    /// <summary>The maximum number of bytes to return for all partitions. The first batch is returned even if it is larger.</summary>
    public int MaxBytes { get; }

    /// <summary>0 for <c>read_uncommitted</c>, or 1 for <c>read_committed</c>.</summary>
    public sbyte IsolationLevel { get; }

    /// <summary>The fetch session ID, or 0 for none.</summary>
    public int SessionId { get; }

    /// <summary>The session epoch: -1 for a sessionless fetch, and 0 to create a session.</summary>
    public int SessionEpoch { get; }

    /// <summary>The consumer's rack in UTF-8, or empty.</summary>
    public ReadOnlySpan<byte> RackId { get; }

    /// <summary>The cluster ID that a KRaft replica expects, in UTF-8.</summary>
    public ReadOnlySpan<byte> ClusterId { get; }

    public bool HasClusterId { get; }

    public int TopicCount { get; }

    /// <summary>The position of the request's end in the frame.</summary>
    public int EndOffset { get; }

    /// <summary>Validates the body that starts at <paramref name="bodyOffset"/>.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema, or the version does not exist.</exception>
    public static FetchRequestView Parse(ReadOnlySpan<byte> frame, int bodyOffset, short version) => new(frame, bodyOffset, version);

    /// <summary>Returns a cursor positioned before the first topic.</summary>
    public FetchCursor Cursor() => new(_frame, _topics, Version);

    /// <summary>Returns a cursor over the topics that leave the session. It is empty before version 7.</summary>
    public ForgottenTopicsCursor ForgottenCursor() => new(_frame, _forgotten, Version);
}
