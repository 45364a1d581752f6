using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>The topic to which a change is routed.</summary>
/// <param name="Name">A legal topic name.</param>
/// <param name="Partitions">
/// The partitions that the routing needs. The pipeline creates the topic with this count, and rejects a topic with fewer. Null
/// accepts any count, and creates the topic with the broker's default.
/// </param>
internal readonly record struct TopicRoute(string Name, int? Partitions);

/// <summary>A topic as it exists in the cluster.</summary>
internal sealed record TopicLayout(string Name, int Partitions, bool IsCompacted)
{
    /// <summary>How far a timestamp may be ahead of the brokers' clocks.</summary>
    public long MaxFutureMs { get; init; } = long.MaxValue;

    /// <summary>True if the brokers require a schema ID in each key.</summary>
    public bool ValidatesKeys { get; init; }

    /// <summary>True if the brokers require a schema ID in each value.</summary>
    public bool ValidatesValues { get; init; }
}

/// <summary>Routes changes and renders them as records. The pipeline calls it from one thread at a time.</summary>
internal interface IChangeEncoder
{
    /// <summary>Replaces the key schemas that the capture has taken over.</summary>
    void Inherit(IEnumerable<InheritedKey> keys);

    /// <summary>
    /// Returns the topic of a change from its kind and its table's name. The result is null for a statement that is not published, and
    /// for an outbox, where each row selects its topic.
    /// </summary>
    /// <exception cref="ConnectException">The routing settings do not fit the table.</exception>
    TopicRoute? Route(Change change);

    /// <summary>Returns the topic of a read, insert, update or delete, or null if the settings omit it. It does not allocate.</summary>
    /// <exception cref="ConnectException">The routing settings do not fit the row.</exception>
    TopicRoute? RouteRow(Change change, IRecordWriter output);

    /// <summary>Returns a text that changes if the same row would get a record with another key.</summary>
    /// <exception cref="ConnectException">The settings do not fit the table.</exception>
    string GetKeyDefinition(Table table);

    /// <summary>
    /// Writes the records of a change in order, such as a delete and its tombstone, or a truncation for each partition. It only warns
    /// about a truncation that consumers could not apply safely.
    /// </summary>
    /// <param name="change">The change.</param>
    /// <param name="topic">The topic that <see cref="Route"/> selected.</param>
    /// <param name="keyOnly">True to restrict the row images to the key columns, after the full records proved too large.</param>
    /// <param name="output">Receives the records.</param>
    /// <exception cref="ConnectException">The routing settings do not fit the table.</exception>
    void Encode(Change change, TopicLayout topic, bool keyOnly, IRecordWriter output);

    /// <summary>Returns the key of a row change for an error message, such as <c>{"id":42}</c>, or null without a key.</summary>
    string? DescribeKey(Change change);
}

/// <summary>Receives the records of one change. It adds the headers <c>barnabas.seq</c> and <c>barnabas.oversize</c>.</summary>
internal interface IRecordWriter
{
    /// <summary>The <c>barnabas.seq</c> of the next record. It starts at 1.</summary>
    long NextSequence { get; }

    /// <summary>The processing time of the change, in microseconds since 1970.</summary>
    long NowUs { get; }

    /// <summary>Copies a record. The default timestamp is the processing time.</summary>
    void Write(int partition, OptionalBytes key, OptionalBytes value, long? timestampMs = null);

    /// <summary>Adds a header to the record that was written last.</summary>
    void AddHeader(ReadOnlySpan<byte> name, OptionalBytes value);

    /// <summary>Returns the ID of an Avro schema in the subject of the change's topic.</summary>
    int GetSchemaId(RecordSchema schema);

    /// <summary>Logs a warning about a row, unless the session has already logged the same text.</summary>
    void Warn(string message);

    /// <summary>Logs that consumers receive no truncation, and so keep stale rows.</summary>
    void WarnOfOmittedTruncation(TableName table, string reason);
}
