using System.Buffers;
using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Schedules.Loading;

/// <summary>Applies a partition's log to a schedule state, one chunk at a time. Stateless; the caller owns the state.</summary>
internal static class ScheduleReplay
{
    private const int ChunkBytes = 1 << 20;

    /// <summary>
    /// Applies the next chunk. Returns false at the end of the log, or if the chunk is not in the page cache and
    /// <paramref name="mayBlock"/> is false.
    /// </summary>
    /// <exception cref="IOException">The disk failed.</exception>
    /// <exception cref="MalformedException">The log is corrupt, or no longer has the state's next offset.</exception>
    public static bool TryApplyChunk(Replica replica, ScheduleMemory.Account account, bool mayBlock)
    {
        var offset = account.State.NextOffset;
        LogSlice slice;
        do
        {
            if (mayBlock)
            {
                slice = replica.View.Slice(offset, ChunkBytes, ReadLimit.LogEnd, minOneBatch: true);
            }
            else if (!replica.View.TrySlice(offset, ChunkBytes, ReadLimit.LogEnd, minOneBatch: true, out slice))
            {
                return false;
            }
        } while (slice.IsStale);

        if (slice.ErrorCode != ErrorCode.None)
        {
            throw new MalformedException($"offset {offset} cannot be read: {slice.ErrorCode.ProtocolName()}");
        }

        if (slice.Bytes.IsEmpty)
        {
            return slice.IsTooSmall ? throw new MalformedException($"the batch at offset {offset} has an invalid size") : false;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(slice.Bytes.Length);
        try
        {
            ApplyBatches(buffer.AsSpan(0, slice.Bytes.Data.Read(buffer.AsSpan(0, slice.Bytes.Length), slice.Bytes.Position)), account);
            return account.State.NextOffset > offset ? true : throw new MalformedException($"the log ends unexpectedly at offset {offset}");
        }
        finally
        {
            slice.Bytes.Release();
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    // A corrupt batch cannot be skipped, because it may be the release or the cancel of a record.
    private static void ApplyBatches(ReadOnlySpan<byte> bytes, ScheduleMemory.Account account)
    {
        while (!bytes.IsEmpty)
        {
            if (
                !RecordBatchHeader.TryRead(bytes, out var header)
                || header.SizeBytes > bytes.Length
                || BatchStamp.ComputeCrc(bytes[..(int)header.SizeBytes]) != header.Crc
            )
            {
                throw new MalformedException($"the batch at offset {account.State.NextOffset} is corrupt");
            }

            account.State.Apply(bytes[..(int)header.SizeBytes]);
            account.Update();
            bytes = bytes[(int)header.SizeBytes..];
        }
    }
}
