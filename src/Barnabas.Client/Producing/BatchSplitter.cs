using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Producing;

/// <summary>Splits a batch that the broker rejected as too large. Runs on the client's loop. Stateless.</summary>
internal static class BatchSplitter
{
    /// <summary>
    /// Replaces a batch with parts of at most half its size, or of one record. The parts keep its sequence numbers and its results.
    /// </summary>
    public static void Split(BatchSender sender, PartitionQueue queue, OutgoingBatch original)
    {
        original.Results.Split(original.FirstResult + original.Count);
        var reader = new RecordReader(original.Block.Span[..original.Length], original.Count);
        OutgoingBatch? part = null;
        var index = 0;
        for (; reader.TryRead(out var record); index++)
        {
            var bytes = new SerializedRecord
            {
                Key = record.Key,
                Value = record.Value,
                Headers = record.HeaderBytes,
                HeaderCount = record.HeaderCount,
                TimestampMs = original.BaseTimestampMs + record.TimestampDelta,
            };
            if (part is null || part.Length + bytes.MaxSize > original.Length / 2 || !part.TryAppend(bytes))
            {
                Add(queue, part);
                part = CreatePart(sender, original, index, bytes.MaxSize);
                Check.That(part.TryAppend(bytes));
            }
        }

        Add(queue, part);
        foreach (var flush in original.Flushes ?? [])
        {
            flush.Signal();
        }

        original.IsCompleted = true;
        sender.Release(queue, original);
    }

    private static OutgoingBatch CreatePart(BatchSender sender, OutgoingBatch original, int index, int recordBytes)
    {
        var bytes = FrameBlocks.GetBlockSize(Math.Max(recordBytes, (original.Length / 2) + 1));
        sender.Memory.ForceReserve(bytes);
        sender.OnBatchOpened();
        var part = new OutgoingBatch(FrameBlocks.Rent(bytes), original.Results, original.Serial, original.OpenedUs)
        {
            // Each part counts as a retry and is sent alone. Otherwise, a later part could overtake one that is still too large.
            Attempts = original.Attempts,
            FirstResult = original.FirstResult + index,
            ProducerId = original.ProducerId,
            ProducerEpoch = original.ProducerEpoch,
            MayBeWritten = original.MayBeWritten,
            Sequence = original.Sequence < 0 ? -1 : (int)(((long)original.Sequence + index) & int.MaxValue),
        };
        foreach (var flush in original.Flushes ?? [])
        {
            flush.Add(part);
        }

        return part;
    }

    private static void Add(PartitionQueue queue, OutgoingBatch? part)
    {
        if (part is not null)
        {
            queue.AddQueuedBytes(part.Length);
            queue.Requeue(part);
        }
    }
}
