using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Operations.Statistics;

/// <summary>
/// Finds the first unread data record at many positions on one leader. Each round fetches from the lowest open position of every
/// partition, and settles all positions that the returned batches cover. Owned by one query.
/// </summary>
internal sealed class UnreadRecordSearch
{
    private const int MinPartitionBytes = 8 << 10,
        MaxResponseBytes = 2 << 20,
        MaxTotalBytes = 32 << 20,
        MaxDecompressedBytes = 16 << 20;
    private const int MaxRounds = 256;
    private const sbyte ReadCommitted = 1;

    private readonly List<PartitionBacklog> _settled = [];
    private readonly Dictionary<TopicPartition, Cursor> _open = [];
    private long _bytes;
    private int _rounds;

    /// <summary>Starts a search. Positions without an end offset are returned unchanged.</summary>
    public UnreadRecordSearch(IEnumerable<PartitionBacklog> positions)
    {
        foreach (var position in positions.OrderBy(each => each.Committed))
        {
            if (position.Records is null or 0)
            {
                _settled.Add(position.Records is null ? position : AsCaughtUp(position));
            }
            else
            {
                _open.TryAdd(position.Partition, new Cursor());
                _open[position.Partition].Positions.Enqueue(position);
            }
        }
    }

    private bool IsAtLimit => _bytes >= MaxTotalBytes || _rounds >= MaxRounds;

    /// <summary>Returns the request of the next round, or null if all positions are settled or a limit is reached.</summary>
    public FetchRequest? CreateRequest(ClusterView view) =>
        _open.Count == 0 || IsAtLimit
            ? null
            : new()
            {
                MaxBytes = MaxResponseBytes,
                IsolationLevel = ReadCommitted,
                Topics =
                [
                    .. _open
                        .GroupBy(each => each.Key.Topic)
                        .Select(topic => new FetchRequest.FetchTopic
                        {
                            Topic = topic.Key,
                            TopicId = view.Topics[topic.Key].Id,
                            Partitions =
                            [
                                .. topic.Select(each => new FetchRequest.FetchPartition
                                {
                                    Partition = each.Key.Partition,
                                    FetchOffset = each.Value.Offset,
                                    PartitionMaxBytes = each.Value.MaxBytes,
                                }),
                            ],
                        }),
                ],
            };

    /// <summary>Processes the response of a round.</summary>
    public void Read(FetchResponse response, ClusterView view)
    {
        _rounds++;
        var names = _open.Keys.Select(partition => partition.Topic).Distinct().ToLookup(topic => view.Topics[topic].Id);
        foreach (var topic in response.Responses)
        {
            var name = topic.Topic is { Length: > 0 } ? topic.Topic : names[topic.TopicId].FirstOrDefault();
            foreach (var data in topic.Partitions)
            {
                if (name is not null && new TopicPartition(name, data.PartitionIndex) is var key && _open.TryGetValue(key, out var cursor))
                {
                    Read(cursor, data);
                    if (cursor.Positions.Count == 0)
                    {
                        _open.Remove(key);
                    }
                }
            }
        }
    }

    /// <summary>Returns all positions. The age of those that are still open is unknown for the given reason.</summary>
    public IEnumerable<PartitionBacklog> Finish(UnknownReason reason) =>
        _settled.Concat(_open.Values.SelectMany(cursor => cursor.Positions).Select(position => position with { Unknown = reason }));

    private static PartitionBacklog AsCaughtUp(PartitionBacklog position) => position with { IsCaughtUp = true, Seconds = 0 };

    private void Read(Cursor cursor, FetchResponse.PartitionData data)
    {
        if (data.ErrorCode != ErrorCode.None)
        {
            // If retention has overtaken the first position, the later positions may still be in the log.
            do
            {
                _settled.Add(cursor.Positions.Dequeue() with { Unknown = Coverage.GetReason(data.ErrorCode) });
            } while (cursor.Positions.Count > 0 && data.ErrorCode != ErrorCode.OffsetOutOfRange);
            return;
        }

        var records = data.Records ?? [];
        var openCount = cursor.Positions.Count;
        _bytes += records.Length;
        var aborted = new AbortedProducers();
        aborted.Begin([.. (data.AbortedTransactions ?? []).Select(each => new AbortedTransaction(each.ProducerId, each.FirstOffset))]);
        try
        {
            ReadBatches(cursor, records, aborted);
        }
        catch (MalformedException)
        {
            _settled.Add(cursor.Positions.Dequeue() with { Unknown = UnknownReason.Failed });
        }

        // A broker returns nothing for a batch above the partition's limit, unless it is the first batch of the response.
        if (cursor.Positions.Count == openCount)
        {
            cursor.MaxBytes = Math.Min(cursor.MaxBytes * 8, MaxResponseBytes);
        }
    }

    private void ReadBatches(Cursor cursor, ReadOnlySpan<byte> records, AbortedProducers aborted)
    {
        for (
            ;
            cursor.Positions.Count > 0 && RecordBatchHeader.TryRead(records, out var header) && header.SizeBytes <= records.Length;
            records = records[(int)header.SizeBytes..]
        )
        {
            var batch = records[..(int)header.SizeBytes];
            if (
                !aborted.IsAborted(header, batch)
                && !header.IsControl
                && header.LastOffset >= cursor.Offset
                && header.BaseOffset < cursor.Positions.Peek().End
            )
            {
                ReadRecords(cursor, header, batch[RecordBatchHeader.HeaderBytes..]);
            }

            cursor.ScannedTo = header.NextOffset;
            while (cursor.Positions.TryPeek(out var position) && cursor.ScannedTo >= position.End)
            {
                _settled.Add(AsCaughtUp(cursor.Positions.Dequeue()));
            }
        }
    }

    private void ReadRecords(Cursor cursor, in RecordBatchHeader header, ReadOnlySpan<byte> body)
    {
        using var decompressed = new ByteWriter();
        if (header.Compression != CompressionType.None)
        {
            body =
                RecordCompression.Decompress(header.Compression, body, decompressed, MaxDecompressedBytes) == ErrorCode.None
                    ? decompressed.Written
                    : throw new MalformedException("the batch cannot be decompressed");
            _bytes += body.Length;
        }

        var reader = new RecordReader(body, header.RecordCount);
        while (cursor.Positions.Count > 0 && reader.TryRead(out var record))
        {
            var writtenMs =
                header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : header.BaseTimestamp + record.TimestampDelta;
            while (cursor.Positions.Count > 0 && cursor.Offset <= header.BaseOffset + record.OffsetDelta)
            {
                var position = cursor.Positions.Dequeue();
                _settled.Add(
                    writtenMs < 0
                        ? position with
                        {
                            Unknown = UnknownReason.NoTimestamp,
                        }
                        : position with
                        {
                            Seconds = Math.Max(0, ClientClock.Instance.WallMs - writtenMs) / 1000.0,
                        }
                );
            }
        }
    }

    /// <summary>The open positions of one partition, in ascending order. Owned by the search.</summary>
    private sealed class Cursor
    {
        public Queue<PartitionBacklog> Positions { get; } = new();

        /// <summary>The offset before which the open positions have no data record.</summary>
        public long ScannedTo { get; set; }

        public int MaxBytes { get; set; } = MinPartitionBytes;

        /// <summary>The next offset that the first open position needs.</summary>
        public long Offset => Math.Max(ScannedTo, Math.Max(Positions.Peek().Committed, Positions.Peek().Start ?? 0));
    }
}
