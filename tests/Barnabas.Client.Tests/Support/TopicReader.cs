using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>A fetched record, with its key and value decoded as text.</summary>
internal sealed record StoredRecord(long Offset, string? Key, string? Value, long TimestampMs, string Headers, RecordBatchHeader Batch);

/// <summary>Reads a partition without using the client under test. Stateless.</summary>
internal static class TopicReader
{
    /// <summary>Returns all records up to the high watermark, without transaction markers.</summary>
    public static List<StoredRecord> ReadAll(int port, string topic, int partition = 0) =>
        Read(port, topic, partition, committedOnly: false);

    /// <summary>Returns the committed records, after waiting until no transaction is open.</summary>
    public static List<StoredRecord> ReadCommitted(int port, string topic, int partition = 0)
    {
        using (var client = new WireClient(port))
        {
            Polling.Until(() =>
                Fetch(client, topic, partition, 0, committedOnly: true) is var data && data.LastStableOffset == data.HighWatermark
            );
        }

        return Read(port, topic, partition, committedOnly: true);
    }

    /// <summary>Returns a partition's last stable offset and high watermark, or null if this broker is not its leader.</summary>
    public static (long Stable, long End)? TryGetEnds(int port, string topic, int partition)
    {
        using var client = new WireClient(port);
        return TryFetch(client, topic, partition, 0, committedOnly: true) is { ErrorCode: ErrorCode.None } data
            ? (data.LastStableOffset, data.HighWatermark)
            : null;
    }

    private static List<StoredRecord> Read(int port, string topic, int partition, bool committedOnly)
    {
        using var client = new WireClient(port);
        var records = new List<StoredRecord>();
        for (long offset = 0; ; )
        {
            var data = Fetch(client, topic, partition, offset, committedOnly);
            var aborted = (data.AbortedTransactions ?? []).ToList();
            var before = offset;
            for (
                ReadOnlySpan<byte> remaining = data.Records;
                RecordBatchHeader.TryRead(remaining, out var header) && header.SizeBytes <= remaining.Length;

            )
            {
                // An aborted transaction extends from its first offset to its producer's next marker.
                var open = aborted.Find(transaction =>
                    transaction.ProducerId == header.ProducerId && transaction.FirstOffset <= header.BaseOffset
                );
                if (header.IsControl && open is not null)
                {
                    aborted.Remove(open);
                }
                else if (!header.IsControl && open is null)
                {
                    Read(remaining[..(int)header.SizeBytes], header, records);
                }

                offset = header.NextOffset;
                remaining = remaining[(int)header.SizeBytes..];
            }

            if (offset == before)
            {
                Assert.Equal(committedOnly ? data.LastStableOffset : data.HighWatermark, offset);
                return records;
            }
        }
    }

    private static FetchResponse.PartitionData Fetch(WireClient client, string topic, int partition, long offset, bool committedOnly)
    {
        var data = TryFetch(client, topic, partition, offset, committedOnly);
        Assert.Equal(ErrorCode.None, data.ErrorCode);
        return data;
    }

    private static FetchResponse.PartitionData TryFetch(WireClient client, string topic, int partition, long offset, bool committedOnly)
    {
        var fetchPartition = new FetchRequest.FetchPartition
        {
            Partition = partition,
            FetchOffset = offset,
            PartitionMaxBytes = 1 << 20,
        };
        var request = new FetchRequest
        {
            MaxWaitMs = 0,
            MinBytes = 0,
            IsolationLevel = committedOnly ? (sbyte)1 : (sbyte)0,
            Topics = [new() { Topic = topic, Partitions = [fetchPartition] }],
        };
        return client.Call<FetchResponse>(request, 12).Responses![0].Partitions![0];
    }

    private static void Read(ReadOnlySpan<byte> batch, in RecordBatchHeader header, List<StoredRecord> records)
    {
        Assert.Equal(header.Crc, BatchStamp.ComputeCrc(batch));
        using var plain = new ByteWriter();
        RecordCompression.Decompress(header.Compression, batch[RecordBatchHeader.HeaderBytes..], plain, int.MaxValue);
        var reader = new RecordReader(plain.Written, header.RecordCount);
        while (reader.TryRead(out var record))
        {
            var headers = new StringBuilder();
            var cursor = record.Headers;
            while (cursor.TryRead(out var name, out var value))
            {
                headers.Append($"{Encoding.UTF8.GetString(name)}={Text(value) ?? "null"};");
            }

            records.Add(
                new StoredRecord(
                    header.BaseOffset + record.OffsetDelta,
                    Text(record.Key),
                    Text(record.Value),
                    header.BaseTimestamp + record.TimestampDelta,
                    headers.ToString(),
                    header
                )
            );
        }
    }

    private static string? Text(OptionalBytes bytes) => bytes.HasValue ? Encoding.UTF8.GetString(bytes.Span) : null;
}
