using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>A keyed record as a read_committed consumer sees it.</summary>
/// <param name="Offset">The record offset.</param>
/// <param name="Key">The record key.</param>
/// <param name="Number">The number in the value, or -1 for a tombstone.</param>
/// <param name="IsAborted">Whether the broker reports its transaction as aborted.</param>
internal readonly record struct FetchedKeyedRecord(long Offset, int Key, long Number, bool IsAborted);

/// <summary>Reads a partition of keyed records like a read_committed consumer. Stateless.</summary>
internal static class KeyedReader
{
    private const short FetchVersion = 12;
    private const int FetchBytes = 1 << 20;

    /// <summary>Returns the records up to the last stable offset, and that offset.</summary>
    public static (List<FetchedKeyedRecord> Records, long LastStableOffset) Read(
        WireClient connection,
        string topic,
        long from,
        bool mayLose
    )
    {
        var records = new List<FetchedKeyedRecord>();
        var next = from;
        while (true)
        {
            var response = Fetch(connection, topic, next);
            var bytes = response.Records?.ToArray() ?? [];
            if (bytes.Length == 0)
            {
                DataLossException.ThrowUnless(
                    mayLose || next >= response.LastStableOffset,
                    $"{topic}: empty fetch at {next}, but the last stable offset is {response.LastStableOffset}"
                );
                return (records, response.LastStableOffset);
            }

            next = Read(bytes, response.AbortedTransactions ?? [], records, next);
        }
    }

    private static long Read(
        byte[] bytes,
        IEnumerable<FetchResponse.AbortedTransaction> transactions,
        List<FetchedKeyedRecord> records,
        long from
    )
    {
        var pendingAborts = new Queue<FetchResponse.AbortedTransaction>(transactions.OrderBy(transaction => transaction.FirstOffset));
        var aborted = new HashSet<long>();
        var next = from;
        for (
            var position = 0;
            position < bytes.Length
                && RecordBatchHeader.TryRead(bytes.AsSpan(position), out var header)
                && position + header.SizeBytes <= bytes.Length;
            position += (int)header.SizeBytes
        )
        {
            DataLossException.ThrowUnless(
                header.LastOffset >= next,
                $"the batch at {header.BaseOffset} is repeated, expected offset {next}"
            );
            while (pendingAborts.TryPeek(out var first) && first.FirstOffset <= header.LastOffset)
            {
                aborted.Add(pendingAborts.Dequeue().ProducerId);
            }

            var batch = bytes.AsSpan(position, (int)header.SizeBytes);
            var reader = new RecordReader(batch[RecordBatchHeader.HeaderBytes..], header.RecordCount);
            while (reader.TryRead(out var record))
            {
                if (!header.IsControl)
                {
                    var isAborted = header.IsTransactional && aborted.Contains(header.ProducerId);
                    records.Add(ParseRecord(header.BaseOffset + record.OffsetDelta, record, isAborted));
                }
                else if (ControlRecords.TryReadType(record.Key, out var type) && type == ControlRecordType.Abort)
                {
                    aborted.Remove(header.ProducerId);
                }
            }

            next = header.NextOffset;
        }

        DataLossException.ThrowUnless(next > from, $"no complete batch at {from}");
        return next;
    }

    private static FetchedKeyedRecord ParseRecord(long offset, in Barnabas.Protocol.Records.Record record, bool isAborted)
    {
        var key = int.Parse(record.Key.Span, CultureInfo.InvariantCulture);
        if (!record.Value.HasValue)
        {
            return new FetchedKeyedRecord(offset, key, -1, isAborted);
        }

        var value = Encoding.ASCII.GetString(record.Value.Span);
        var number = long.Parse(value.AsSpan(0, value.IndexOf(':', StringComparison.Ordinal)), CultureInfo.InvariantCulture);
        DataLossException.ThrowUnless(value == KeyedRecord.CreateValue(number), $"record {number} at {offset} is corrupt");
        return new FetchedKeyedRecord(offset, key, number, isAborted);
    }

    private static FetchResponse.PartitionData Fetch(WireClient connection, string topic, long offset)
    {
        var request = new FetchRequest
        {
            ReplicaId = -1,
            MaxBytes = FetchBytes,
            SessionEpoch = -1,
            IsolationLevel = 1,
            Topics =
            [
                new FetchRequest.FetchTopic
                {
                    Topic = topic,
                    Partitions =
                    [
                        new()
                        {
                            FetchOffset = offset,
                            PartitionMaxBytes = FetchBytes,
                            CurrentLeaderEpoch = -1,
                        },
                    ],
                },
            ],
        };
        var response = connection.Call<FetchResponse>(request, FetchVersion).Responses[0].Partitions[0];
        DataLossException.ThrowUnless(response.ErrorCode == ErrorCode.None, $"{topic}: {response.ErrorCode} at {offset}");
        return response;
    }
}
