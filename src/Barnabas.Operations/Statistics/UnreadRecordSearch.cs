using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Reading;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;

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
    public FetchRequest? CreateRequest(ClusterView view)
    {
        if (_open.Count == 0 || IsAtLimit)
        {
            return null;
        }

        var positions = _open.Select(each => new ReadPosition(
            each.Key,
            view.Topics[each.Key.Topic].Id,
            each.Value.Offset,
            each.Value.MaxBytes
        ));
        return TopicReader.CreateRequest(positions, minBytes: 0, MaxResponseBytes, maxWaitMs: 0, readsCommitted: true);
    }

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

    private static PartitionBacklog WithAge(PartitionBacklog position, long writtenMs)
    {
        if (writtenMs < 0)
        {
            return position with { Unknown = UnknownReason.NoTimestamp };
        }

        return position with
        {
            Seconds = Math.Max(0, ClientPlatform.Current.WallMs - writtenMs) / 1000.0,
        };
    }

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
        for (var batches = new BatchCursor(records); cursor.Positions.Count > 0 && batches.TryRead(out var header, out var batch); )
        {
            if (
                !aborted.IsAborted(header, batch)
                && !header.IsControl
                && header.LastOffset >= cursor.Offset
                && header.BaseOffset < cursor.Positions.Peek().End
            )
            {
                ReadRecords(cursor, header, batch);
            }

            cursor.ScannedTo = header.NextOffset;
            while (cursor.Positions.TryPeek(out var position) && cursor.ScannedTo >= position.End)
            {
                _settled.Add(AsCaughtUp(cursor.Positions.Dequeue()));
            }
        }
    }

    private void ReadRecords(Cursor cursor, in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        using var buffer = new ByteWriter();
        if (BatchDecoder.Decompress(header, batch, buffer, MaxDecompressedBytes, out var records) != ErrorCode.None)
        {
            throw new MalformedException("the batch cannot be decompressed");
        }

        _bytes += buffer.Written.Length;
        var unread = new OffsetRange(cursor.Positions.Peek().Partition.Partition, cursor.Offset, long.MaxValue);
        BatchDecoder.ReadRecords(header, records, unread, (in record) =>
        {
            while (cursor.Positions.Count > 0 && cursor.Offset <= record.Offset)
            {
                _settled.Add(WithAge(cursor.Positions.Dequeue(), record.TimestampMs));
            }

            return cursor.Positions.Count > 0;
        });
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
