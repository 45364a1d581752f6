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
    public static void Split(Sender sender, PartitionQueue queue, Batch whole)
    {
        whole.Results.Split(whole.FirstResult + whole.Count);
        var reader = new RecordReader(whole.Block.Span[..whole.Length], whole.Count);
        Batch? part = null;
        var index = 0;
        for (; reader.TryRead(out var record); index++)
        {
            var bytes = new OutgoingBytes
            {
                Key = record.Key, Value = record.Value, Headers = record.HeaderBytes, HeaderCount = record.HeaderCount,
                TimestampMs = whole.BaseTimestampMs + record.TimestampDelta,
            };
            if (part is null || part.Length + bytes.SizeMax > whole.Length / 2 || !part.TryAppend(bytes))
            {
                Add(queue, part);
                part = Begin(sender, whole, index, bytes.SizeMax);
                Check.That(part.TryAppend(bytes));
            }
        }

        Add(queue, part);
        foreach (var flush in whole.Flushes ?? [])
        {
            flush.End();
        }

        whole.IsOver = true;
        sender.Release(queue, whole);
    }

    private static Batch Begin(Sender sender, Batch whole, int index, int recordBytes)
    {
        var bytes = FrameBlocks.SizeFor(Math.Max(recordBytes, (whole.Length / 2) + 1));
        sender.Memory.TakeAnyway(bytes);
        sender.Opened();
        var part = new Batch(FrameBlocks.Rent(bytes), whole.Results, whole.Serial, whole.OpenedUs)
        {
            // Each part counts as a retry and is sent alone. Otherwise, a later part could overtake one that is still too large.
            Attempts = whole.Attempts, FirstResult = whole.FirstResult + index, ProducerId = whole.ProducerId, ProducerEpoch = whole.ProducerEpoch,
            MayBeWritten = whole.MayBeWritten,
            Sequence = whole.Sequence < 0 ? -1 : (int)(((long)whole.Sequence + index) & int.MaxValue),
        };
        foreach (var flush in whole.Flushes ?? [])
        {
            flush.Add(part);
        }

        return part;
    }

    private static void Add(PartitionQueue queue, Batch? part)
    {
        if (part is not null)
        {
            queue.Queued(part.Length);
            queue.PutBack(part);
        }
    }
}
