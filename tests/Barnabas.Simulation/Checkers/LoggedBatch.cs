using System.Text;
using Barnabas.Protocol.Records;

namespace Barnabas.Simulation.Checkers;

/// <summary>A decoded batch from a log or a fetch response.</summary>
internal sealed record LoggedBatch(long BaseOffset, long LastOffset, int LeaderEpoch, long ProducerId, int BaseSequence, string[] Values)
{
    /// <summary>Stands for a null value.</summary>
    public const string Tombstone = "-";

    /// <summary>The key of each record, or an empty string for a null key.</summary>
    public string[] Keys { get; private init; } = [];

    /// <summary>The offset of each record. Compaction can leave gaps.</summary>
    public long[] Offsets { get; private init; } = [];

    /// <summary>The timestamp of each record.</summary>
    public long[] Timestamps { get; private init; } = [];

    /// <summary>The producer epoch. With transaction version 2, a marker has a higher epoch than the transaction's records.</summary>
    public short ProducerEpoch { get; private init; }

    public bool IsTransactional { get; private init; }

    /// <summary>Whether the batch is a transaction marker.</summary>
    public bool IsControl { get; private init; }

    /// <summary>Whether the batch is an abort marker.</summary>
    public bool IsAbort { get; private init; }

    /// <summary>Splits bytes into batches. Trailing bytes that are not a whole batch are a violation.</summary>
    public static List<LoggedBatch> Read(ReadOnlySpan<byte> bytes, string source)
    {
        var batches = new List<LoggedBatch>();
        while (bytes.Length > 0)
        {
            var isHeader = RecordBatchHeader.TryRead(bytes, out var header) && header.SizeBytes <= bytes.Length;
            Invariant.WholeBatches.Require(
                isHeader,
                $"{source}: the {bytes.Length} bytes after {batches.Count} batches are not a whole batch"
            );
            batches.Add(Read(bytes[..(int)header.SizeBytes], header));
            bytes = bytes[(int)header.SizeBytes..];
        }

        return batches;
    }

    /// <summary>Whether both batches hold the same records at the same offsets.</summary>
    public bool IsSame(LoggedBatch other) =>
        BaseOffset == other.BaseOffset
        && LastOffset == other.LastOffset
        && LeaderEpoch == other.LeaderEpoch
        && ProducerId == other.ProducerId
        && BaseSequence == other.BaseSequence
        && Values.AsSpan().SequenceEqual(other.Values);

    /// <summary>
    /// Whether compaction can turn <paramref name="original"/> into this batch. An empty batch may have lost its producer ID.
    /// </summary>
    public bool IsCompactedFrom(LoggedBatch original) =>
        BaseOffset == original.BaseOffset
        && LastOffset == original.LastOffset
        && LeaderEpoch == original.LeaderEpoch
        && ((ProducerId == original.ProducerId && BaseSequence == original.BaseSequence) || (Offsets.Length == 0 && ProducerId < 0))
        && Enumerable
            .Range(0, Offsets.Length)
            .All(i =>
                Array.IndexOf(original.Offsets, Offsets[i]) is var index and >= 0
                && Keys[i] == original.Keys[index]
                && Values[i] == original.Values[index]
            );

    /// <inheritdoc/>
    public override string ToString() => $"[{BaseOffset}..{LastOffset} epoch {LeaderEpoch}: {string.Join(' ', Values)}]";

    private static LoggedBatch Read(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        var isAbort = false;
        var timestamps = new List<long>();
        var keys = new List<string>();
        var offsets = new List<long>();
        var values = new List<string>();
        var reader = new RecordReader(batch[RecordBatchHeader.HeaderBytes..], header.RecordCount);
        while (reader.TryRead(out var record))
        {
            values.Add(record.Value.HasValue ? Encoding.UTF8.GetString(record.Value.Span) : Tombstone);
            keys.Add(record.Key.HasValue ? Encoding.Latin1.GetString(record.Key.Span) : "");
            offsets.Add(header.BaseOffset + record.OffsetDelta);
            timestamps.Add(header.BaseTimestamp + record.TimestampDelta);
            isAbort |= header.IsControl && ControlRecords.TryReadType(record.Key, out var type) && type == ControlRecordType.Abort;
        }

        return new LoggedBatch(
            header.BaseOffset,
            header.BaseOffset + header.LastOffsetDelta,
            header.PartitionLeaderEpoch,
            header.ProducerId,
            header.BaseSequence,
            [.. values]
        )
        {
            ProducerEpoch = header.ProducerEpoch,
            Keys = [.. keys],
            Offsets = [.. offsets],
            Timestamps = [.. timestamps],
            IsTransactional = header.IsTransactional,
            IsControl = header.IsControl,
            IsAbort = isAbort,
        };
    }
}
