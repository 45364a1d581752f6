using Barnabas.Base;
using Barnabas.Protocol.Records;

namespace Barnabas.Client;

/// <summary>
/// A fetched record is corrupt or cannot be deserialized. The consumer stays positioned at it. To skip it, seek to <see cref="NextOffset"/>
/// and read again. A share consumer passes this exception to <see cref="ShareConsumerOptions.OnUnreadableRecord"/> instead.
/// </summary>
public sealed class RecordException : BarnabasException
{
    /// <summary>Creates the exception, for example in a test of error handling.</summary>
    /// <param name="partition">The record's partition.</param>
    /// <param name="offset">The record's offset.</param>
    /// <param name="nextOffset">The next offset that may be readable.</param>
    /// <param name="message">Why the record cannot be read.</param>
    /// <param name="innerException">The cause, or null.</param>
    public RecordException(TopicPartition partition, long offset, long nextOffset, string message, Exception? innerException = null)
        : base(ErrorCode.CorruptMessage, $"{partition} at offset {offset}: {message}", innerException)
    {
        Partition = partition;
        Offset = offset;
        NextOffset = nextOffset;
    }

    /// <summary>The record's partition.</summary>
    public TopicPartition Partition { get; }

    /// <summary>The record's offset. If its whole batch is unreadable, this is the first undelivered offset of that batch.</summary>
    public long Offset { get; }

    /// <summary>The next offset that may be readable.</summary>
    public long NextOffset { get; }

    /// <summary>The raw key, or null if the record has none or its whole batch is unreadable.</summary>
    public byte[]? Key { get; init; }

    /// <summary>The raw value, or null if the record has none or its whole batch is unreadable.</summary>
    public byte[]? Value { get; init; }

    /// <summary>Creates the exception for a key or a value whose deserializer threw.</summary>
    internal static RecordException FromDeserializer(TopicPartition partition, long offset, in Record record, Type type, Exception error) =>
        new(partition, offset, offset + 1, $"The {type.Name} cannot be deserialized: {error.Message}", error)
        {
            Key = record.Key.ToArray(),
            Value = record.Value.ToArray(),
        };
}
