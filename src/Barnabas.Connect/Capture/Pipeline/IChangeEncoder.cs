using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>The topic to which a change is routed.</summary>
/// <param name="Name">A legal topic name.</param>
/// <param name="Partitions">
/// The partitions that the routing needs. The pipeline creates the topic with this count, and rejects a topic with fewer. Null
/// accepts any count, and creates the topic with the broker's default.
/// </param>
internal readonly record struct TopicRoute(string Name, int? Partitions);

/// <summary>A topic as it exists in the cluster.</summary>
internal sealed record TopicLayout(string Name, int Partitions, bool IsCompacted);

/// <summary>Routes changes and renders them as records. The pipeline calls it from one thread at a time.</summary>
internal interface IChangeEncoder
{
    /// <summary>
    /// Returns the topic of a change, or null if the format does not publish such a change. For reads, inserts, updates and deletes,
    /// the result depends only on the table's name, and the pipeline caches it.
    /// </summary>
    /// <exception cref="ConnectException">The routing settings do not fit the table.</exception>
    TopicRoute? Route(Change change);

    /// <summary>
    /// Writes the records of a change in order, such as a delete and its tombstone, or a truncation for each partition. It writes nothing
    /// for a truncation that the database did not log and that consumers could not apply safely.
    /// </summary>
    /// <param name="change">The change.</param>
    /// <param name="topic">The topic that <see cref="Route"/> selected.</param>
    /// <param name="keyOnly">True to restrict the row images to the key columns, after the full records proved too large.</param>
    /// <param name="output">Receives the records.</param>
    /// <exception cref="ConnectException">The routing settings do not fit the table.</exception>
    void Encode(Change change, TopicLayout topic, bool keyOnly, IRecordWriter output);

    /// <summary>Returns the primary key of a row change for an error message, such as <c>{"id":42}</c>, or null without a key.</summary>
    string? DescribeKey(Change change);
}

/// <summary>Receives the records of one change. It adds the headers <c>barnabas.seq</c> and <c>barnabas.oversize</c>.</summary>
internal interface IRecordWriter
{
    /// <summary>The <c>barnabas.seq</c> of the next record. It starts at 1.</summary>
    long NextSequence { get; }

    /// <summary>The processing time of the change, in microseconds since 1970.</summary>
    long NowUs { get; }

    /// <summary>Copies a record. An empty key or value is null, and an empty header name means no header.</summary>
    void Write(
        int partition,
        ReadOnlySpan<byte> key,
        ReadOnlySpan<byte> value,
        ReadOnlySpan<byte> headerName = default,
        ReadOnlySpan<byte> headerValue = default
    );
}
