using Barnabas.Base;

namespace Barnabas.Client;

/// <summary>
/// A record that was fetched cannot be read. Reading stays in front of it: to go on behind it, seek to <see cref="NextOffset"/> and read again.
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
        : base(ErrorCode.CorruptMessage, $"{partition} at offset {offset}: {message}", innerException) =>
        (Partition, Offset, NextOffset) = (partition, offset, nextOffset);

    /// <summary>Where the record is.</summary>
    public TopicPartition Partition { get; }

    /// <summary>Its offset; the first that was to be read of its batch, where all of that is unreadable.</summary>
    public long Offset { get; }

    /// <summary>The next offset that may be readable.</summary>
    public long NextOffset { get; }

    /// <summary>The key as it came; null for none, and where the whole batch is unreadable.</summary>
    public byte[]? Key { get; init; }

    /// <summary>The value as it came; null for none, and where the whole batch is unreadable.</summary>
    public byte[]? Value { get; init; }
}
