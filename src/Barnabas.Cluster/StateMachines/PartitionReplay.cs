using System.Buffers;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Cluster.StateMachines;

/// <summary>A decoded chunk of a partition's log. Immutable.</summary>
/// <param name="Records">The records and their offsets, in order.</param>
/// <param name="NextOffset">The first offset of the next chunk.</param>
/// <param name="IsLast">Whether the log ends here.</param>
public sealed record ReplayedChunk<TRecord>(IReadOnlyList<(TRecord Record, long Offset)> Records, long NextOffset, bool IsLast);

/// <summary>Reads a partition's log in chunks to load its state machine. Stateless; runs on a background thread.</summary>
public sealed class PartitionReplay<TRecord>(Replica replica, RecordCodec<TRecord> codec, int chunkBytes)
    where TRecord : class
{
    // Barnabas writes these batches uncompressed, but a log from Kafka may contain compressed batches.
    private const int MaxDecompressedBytes = 256 << 20;

    /// <summary>Reads the chunk at an offset, up to the current log end offset.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    /// <exception cref="MalformedException">The log contains data that cannot be replayed.</exception>
    public ReplayedChunk<TRecord> Read(long offset)
    {
        var slice = replica.View.Slice(offset, chunkBytes, ReadLimit.LogEnd, minOneBatch: true);
        while (slice.IsStale)
        {
            slice = replica.View.Slice(offset, chunkBytes, ReadLimit.LogEnd, minOneBatch: true);
        }

        if (slice.ErrorCode != ErrorCode.None)
        {
            throw new MalformedException($"cannot read {replica.Partition} at offset {offset}: {slice.ErrorCode}");
        }

        return slice.Bytes.IsEmpty ? new ReplayedChunk<TRecord>([], offset, IsLast: true) : Read(slice, offset);
    }

    private ReplayedChunk<TRecord> Read(in LogSlice slice, long offset)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(slice.Bytes.Length);
        try
        {
            var bytes = buffer.AsSpan(0, slice.Bytes.Length);
            slice.Bytes.ReadExactly(bytes);
            return Decode(bytes, offset);
        }
        finally
        {
            slice.Bytes.Release();
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private ReplayedChunk<TRecord> Decode(ReadOnlySpan<byte> bytes, long offset)
    {
        var records = new List<(TRecord, long)>();
        var next = offset;
        while (!bytes.IsEmpty)
        {
            if (
                !RecordBatchHeader.TryRead(bytes, out var header)
                || header.SizeBytes > bytes.Length
                || header.NextOffset <= next
                || BatchStamp.ComputeCrc(bytes[..(int)header.SizeBytes]) != header.Crc
            )
            {
                throw new MalformedException($"{replica.Partition} has an invalid batch at offset {next}");
            }

            DecodeBatch(bytes[..(int)header.SizeBytes], header, offset, records);
            next = header.NextOffset;
            bytes = bytes[(int)header.SizeBytes..];
        }

        return new ReplayedChunk<TRecord>(records, next, IsLast: false);
    }

    private void DecodeBatch(ReadOnlySpan<byte> batch, in RecordBatchHeader header, long from, List<(TRecord, long)> records)
    {
        if (header.Compression == CompressionType.None)
        {
            DecodeRecords(new RecordReader(batch, header), header, from, records);
            return;
        }

        using var decompressed = new ByteWriter(batch.Length * 4);
        var error = StoredRecords.Decompress(header, batch[RecordBatchHeader.HeaderBytes..], decompressed, MaxDecompressedBytes);
        if (error != ErrorCode.None)
        {
            throw new MalformedException($"{replica.Partition}: cannot decompress the batch at offset {header.BaseOffset}: {error}");
        }

        DecodeRecords(new RecordReader(decompressed.Written, header.RecordCount), header, from, records);
    }

    private void DecodeRecords(RecordReader reader, in RecordBatchHeader header, long from, List<(TRecord, long)> records)
    {
        while (reader.TryRead(out var record))
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (offset > header.LastOffset || (records.Count > 0 && offset <= records[^1].Item2))
            {
                throw new MalformedException($"{replica.Partition} has a record out of order at offset {offset}");
            }

            if (offset >= from && Decode(record, header) is { } decoded)
            {
                records.Add((decoded, offset));
            }
        }
    }

    private TRecord? Decode(in Record record, in RecordBatchHeader header)
    {
        if (!header.IsControl)
        {
            return codec.Read(record, header);
        }

        return ControlRecords.TryReadType(record.Key, out var type) && type is ControlRecordType.Commit or ControlRecordType.Abort
            ? codec.ReadTransactionEnd(header.ProducerId, type == ControlRecordType.Commit)
            : null;
    }
}
