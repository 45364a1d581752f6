using System.Security.Cryptography;
using System.Text;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed.Checks;

/// <summary>The contents of one replica, as its node serves them to a consumer. Immutable after it has been read.</summary>
internal sealed class ReplicaLog(string name, long start, long end)
{
    private const short FetchVersion = 12;

    /// <summary>A small size makes fetches end inside segments, and before the bytes that only the journal has.</summary>
    private const int FetchBytes = 30_000;

    private readonly Dictionary<long, List<long>> _undecided = [];

    public string Name => name;

    public long Start => start;

    public long End => end;

    /// <summary>The leader epoch and the hash of each batch, by its base offset.</summary>
    public SortedDictionary<long, (int LeaderEpoch, string Hash)> Batches { get; } = [];

    /// <summary>The records without transaction markers, by offset.</summary>
    public SortedDictionary<long, (string Key, string? Value, long TimestampMs)> Records { get; } = [];

    /// <summary>The offsets of the records that are committed or not transactional.</summary>
    public HashSet<long> Committed { get; } = [];

    /// <summary>The number of offsets in the batches that still have their record or marker.</summary>
    public long RecordCount { get; private set; }

    /// <summary>Reads a replica up to an offset. Returns null if the replica lags, or has deleted records during the read.</summary>
    public static ReplicaLog? TryRead(MixedNode node, TopicPartition partition, long end)
    {
        using var connection = new WireClient(node.Broker.Port);
        if (Fetch(connection, partition, end) is not { } bounds || bounds.HighWatermark < end)
        {
            return null;
        }

        var log = new ReplicaLog($"{partition} on {node.Name}", bounds.LogStartOffset, end);
        for (var next = log.Start; next < end; )
        {
            if (Fetch(connection, partition, next) is not { Bytes.Length: > 0 } response)
            {
                return null;
            }

            for (
                var bytes = response.Bytes.AsSpan();
                next < end && RecordBatchHeader.TryRead(bytes, out var header) && header.SizeBytes <= bytes.Length;
                bytes = bytes[(int)header.SizeBytes..]
            )
            {
                Assert.True(header.NextOffset > next, $"{log.Name} returned the batch at {header.BaseOffset} for offset {next}");
                log.Add(header, bytes[..(int)header.SizeBytes]);
                next = header.NextOffset;
            }
        }

        return log;
    }

    private static (long LogStartOffset, long HighWatermark, byte[] Bytes)? Fetch(
        WireClient connection,
        TopicPartition partition,
        long offset
    )
    {
        var response = connection
            .Call<FetchResponse>(
                new FetchRequest
                {
                    MaxBytes = FetchBytes,
                    Topics =
                    [
                        new()
                        {
                            Topic = partition.Topic,
                            Partitions =
                            [
                                new()
                                {
                                    Partition = partition.Partition,
                                    FetchOffset = offset,
                                    PartitionMaxBytes = FetchBytes,
                                },
                            ],
                        },
                    ],
                },
                FetchVersion
            )
            .Responses[0]
            .Partitions[0];
        if (
            response.ErrorCode
            is ErrorCode.OffsetOutOfRange
                or ErrorCode.OffsetNotAvailable
                or ErrorCode.NotLeaderOrFollower
                or ErrorCode.UnknownTopicOrPartition
        )
        {
            return null;
        }

        Assert.True(response.ErrorCode == ErrorCode.None, $"{connection.Address} returned {response.ErrorCode} for {partition}@{offset}");
        return (response.LogStartOffset, response.HighWatermark, response.Records?.ToArray() ?? []);
    }

    private void Add(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        Batches[header.BaseOffset] = (header.PartitionLeaderEpoch, Convert.ToHexString(SHA256.HashData(batch[RecordBatchHeader.CrcAt..])));
        RecordCount += header.RecordCount;
        var reader = new RecordReader(batch[RecordBatchHeader.HeaderBytes..], header.RecordCount);
        while (reader.TryRead(out var record))
        {
            if (header.IsControl)
            {
                Assert.True(ControlRecords.TryReadType(record.Key, out var type));
                if (_undecided.Remove(header.ProducerId, out var decided) && type == ControlRecordType.Commit)
                {
                    Committed.UnionWith(decided);
                }

                continue;
            }

            var offset = header.BaseOffset + record.OffsetDelta;
            var value = record.Value.HasValue ? Encoding.UTF8.GetString(record.Value.Span) : null;
            Records[offset] = (Encoding.UTF8.GetString(record.Key.Span), value, header.BaseTimestamp + record.TimestampDelta);
            if (header.IsTransactional)
            {
                _undecided.TryAdd(header.ProducerId, []);
                _undecided[header.ProducerId].Add(offset);
            }
            else
            {
                Committed.Add(offset);
            }
        }
    }
}
