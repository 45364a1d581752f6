using System.Diagnostics;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Shared;

/// <summary>The parameters of a <see cref="BrokerHistory"/>.</summary>
/// <param name="Seed">The same seed produces the same requests.</param>
/// <param name="StartMs">The timestamp of the first records, in wall-clock milliseconds.</param>
/// <param name="HasTransactions">Whether to write transactional batches and markers. The broker must accept them without
/// verification.</param>
public sealed record HistoryOptions(int Seed, long StartMs, bool HasTransactions);

/// <summary>
/// A seeded workload that creates, alters and deletes topics, writes with every kind of producer, and commits offsets. Sends each step to
/// one or more brokers in lockstep, and requires identical responses. Not thread-safe.
/// </summary>
public sealed class BrokerHistory(HistoryOptions options)
{
    private const long StepMs = 1000,
        FirstProducerId = 900_000;
    private static readonly CompressionType[] Codecs =
    [
        CompressionType.None,
        CompressionType.Gzip,
        CompressionType.Snappy,
        CompressionType.Lz4,
        CompressionType.Zstd,
    ];

    private readonly Random _random = new(options.Seed);
    private readonly List<HistoryTopic> _topics = [];
    private HistoryBrokers _brokers = null!;
    private long _nowMs = options.StartMs;
    private int _nextTopicNumber;

    /// <summary>The number of executed steps of each kind.</summary>
    public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Whether a dump line may differ between brokers. That applies to topics whose records use the broker's clock or change in the
    /// background, and to leader epochs, which Kafka and Barnabas increment differently.
    /// </summary>
    public static bool IsBrokerSpecific(string line)
    {
        string[] topics = ["stamped", "compacted", "__"];
        var words = line.Split(' ', 3);
        return words[0] is "leader" or "epoch" || Array.Exists(topics, topic => words[1].StartsWith(topic, StringComparison.Ordinal));
    }

    /// <summary>Runs the given number of steps against the brokers on <paramref name="ports"/>.</summary>
    public void Run(int steps, params int[] ports)
    {
        using var brokers = new HistoryBrokers(ports);
        _brokers = brokers;
        if (_topics.Count == 0)
        {
            foreach (var kind in HistoryTopic.Kinds.Keys)
            {
                Create(kind);
            }
        }

        for (var step = 0; step < steps; step++)
        {
            _nowMs += StepMs;
            Step();
        }
    }

    /// <summary>
    /// Resends the last idempotent batch of each partition. Every broker must detect the duplicate and return its original offset.
    /// </summary>
    public int Retry(params int[] ports)
    {
        using var brokers = new HistoryBrokers(ports);
        var retried = 0;
        foreach (var topic in _topics)
        {
            for (var i = 0; i < topic.Partitions.Count; i++)
            {
                if (topic.Partitions[i].LastIdempotent is { } last)
                {
                    var baseOffset = brokers.Produce(topic.Name, i, last.Batch, transactionalId: null);
                    Assert.True(
                        baseOffset == last.BaseOffset,
                        $"{topic.Name}-{i}: a retry returned offset {baseOffset} instead of {last.BaseOffset}"
                    );
                    retried++;
                }
            }
        }

        return retried;
    }

    /// <summary>
    /// Waits until the log start offsets from DeleteRecords are checkpointed. A broker that is killed earlier is allowed to lose them.
    /// </summary>
    public void WaitForLogStartCheckpoint(string dataDirectory)
    {
        var watch = Stopwatch.StartNew();
        while (FindUncheckpointedPartition(dataDirectory) is { } missing)
        {
            Assert.True(watch.Elapsed < Polling.Limit, $"{missing} was not written to the checkpoint");
            Thread.Sleep(20);
        }
    }

    /// <summary>Waits until retention has advanced all brokers to the same log start offsets.</summary>
    public void WaitForRetention(params int[] ports)
    {
        using var brokers = new HistoryBrokers(ports);
        var watch = Stopwatch.StartNew();
        foreach (var topic in _topics.Where(topic => topic.Kind == "retained"))
        {
            for (var i = 0; i < topic.Partitions.Count; i++)
            {
                while (brokers.GetLogStartOffsets(topic.Name, i).Distinct().Count() > 1)
                {
                    var starts = string.Join(", ", brokers.GetLogStartOffsets(topic.Name, i));
                    Assert.True(watch.Elapsed < Polling.Limit, $"{topic.Name}-{i} has different log start offsets: {starts}");
                    Thread.Sleep(50);
                }
            }
        }
    }

    /// <summary>Returns a partition whose log start offset is neither checkpointed nor the base offset of a segment, or null.</summary>
    private string? FindUncheckpointedPartition(string dataDirectory)
    {
        var path = Path.Combine(dataDirectory, "log-start-offset-checkpoint");
        var lines = File.Exists(path) ? File.ReadAllLines(path) : [];
        var moved =
            from topic in _topics
            from partition in Enumerable.Range(0, topic.Partitions.Count)
            let start = topic.Partitions[partition].StartOffset
            where start > 0 && !lines.Contains($"{topic.Name} {partition} {start}")
            where !File.Exists(Path.Combine(dataDirectory, $"{topic.Name}-{partition}", $"{start:D20}.log"))
            select $"{topic.Name}-{partition} at {start}";
        return moved.FirstOrDefault();
    }

    private void Step()
    {
        switch (_random.Next(100))
        {
            case < 38:
                Count("plain", ProducePlain);
                break;
            case < 60:
                Count("idempotent", ProduceIdempotent);
                break;
            case < 76 when options.HasTransactions:
                Count("transaction", StepTransaction);
                break;
            case < 84:
                Count("commit", Commit);
                break;
            case < 87:
                Count("session", () => _brokers.RunGroupSession($"members-{_random.Next(3)}", PickTopic().Name, _random.Next(50)));
                break;
            case < 90:
                Count("create", () => Create(HistoryTopic.Kinds.Keys.ElementAt(_random.Next(HistoryTopic.Kinds.Count))));
                break;
            case < 92:
                Count("delete", DeleteTopic);
                break;
            case < 96:
                Count("delete records", DeleteRecords);
                break;
            case < 98:
                Count("configure", Configure);
                break;
            default:
                Count("partitions", AddPartition);
                break;
        }
    }

    private void Count(string kind, Action step)
    {
        step();
        Counts[kind] = Counts.GetValueOrDefault(kind) + 1;
    }

    private void Configure() => _brokers.SetConfig(PickTopic().Name, "max.message.bytes", $"{1_000_000 + _random.Next(9)}");

    private HistoryTopic PickTopic() => _topics[_random.Next(_topics.Count)];

    private void Create(string kind)
    {
        var topic = new HistoryTopic($"{kind}-{_nextTopicNumber++}", kind, partitions: 1 + _random.Next(2));
        _brokers.CreateTopic(topic.Name, topic.Partitions.Count, HistoryTopic.Kinds[kind]);
        _topics.Add(topic);
    }

    private void DeleteTopic()
    {
        // The first topic of each kind is never deleted.
        if (_topics.Count > HistoryTopic.Kinds.Count)
        {
            var topic = _topics[HistoryTopic.Kinds.Count + _random.Next(_topics.Count - HistoryTopic.Kinds.Count)];
            _brokers.DeleteTopic(topic.Name);
            _topics.Remove(topic);
        }
    }

    private void AddPartition()
    {
        var topic = PickTopic();
        if (topic.Partitions.Count < 4)
        {
            topic.Partitions.Add(new HistoryPartition());
            _brokers.SetPartitions(topic.Name, topic.Partitions.Count);
        }
    }

    private void ProducePlain()
    {
        var (topic, partition) = PickPartition();
        Append(topic, partition, CreateBatch(new BatchOptions { Compression = PickCodec() }), null);
    }

    private void ProduceIdempotent()
    {
        var (topic, partition) = PickPartition();
        var state = topic.Partitions[partition];
        var id = FirstProducerId + _random.Next(3);
        var (epoch, sequence) = state.Producers.GetValueOrDefault(id);
        if (_random.Next(8) == 0 && sequence > 0)
        {
            (epoch, sequence) = ((short)(epoch + 1), 0);
        }

        var batch = CreateBatch(
            new BatchOptions
            {
                Compression = PickCodec(),
                ProducerId = id,
                ProducerEpoch = epoch,
                BaseSequence = sequence,
            }
        );
        state.LastIdempotent = (batch, Append(topic, partition, batch, null));
        state.Producers[id] = (epoch, sequence + GetRecordCount(batch));
    }

    private void StepTransaction()
    {
        var (topic, partition) = PickPartition();
        var state = topic.Partitions[partition];
        var id = FirstProducerId + 100 + _random.Next(3);
        var (epoch, sequence) = state.Producers.GetValueOrDefault(id);
        if (state.OpenTransactions.Contains(id) && _random.Next(2) == 0)
        {
            _brokers.WriteMarker(topic.Name, partition, id, epoch, isCommit: _random.Next(2) == 0);
            state.EndOffset++;
            state.OpenTransactions.Remove(id);
            return;
        }

        var batch = CreateBatch(
            new BatchOptions
            {
                Compression = PickCodec(),
                ProducerId = id,
                ProducerEpoch = epoch,
                BaseSequence = sequence,
                IsTransactional = true,
            }
        );
        Append(topic, partition, batch, $"t-{id}");
        state.Producers[id] = (epoch, sequence + GetRecordCount(batch));
        state.OpenTransactions.Add(id);
    }

    private void Commit()
    {
        var (topic, partition) = PickPartition();
        var end = topic.Partitions[partition].EndOffset;
        _brokers.Commit($"simple-{_random.Next(3)}", topic.Name, partition, _random.NextInt64(end + 1), $"m{_random.Next(100)}");
    }

    private void DeleteRecords()
    {
        var (topic, partition) = PickPartition();
        var state = topic.Partitions[partition];

        // Kafka rejects DeleteRecords for topics whose policy is only compact.
        if (topic.Kind is not ("compacted" or "retained") && state.OpenTransactions.Count == 0 && state.EndOffset > state.StartOffset)
        {
            state.StartOffset += _random.NextInt64(state.EndOffset - state.StartOffset);
            _brokers.DeleteRecords(topic.Name, partition, state.StartOffset);
        }
    }

    private (HistoryTopic Topic, int Partition) PickPartition()
    {
        var topic = PickTopic();
        return (topic, _random.Next(topic.Partitions.Count));
    }

    private CompressionType PickCodec() => Codecs[_random.Next(Codecs.Length)];

    private long Append(HistoryTopic topic, int partition, byte[] batch, string? transactionalId)
    {
        var state = topic.Partitions[partition];
        var baseOffset = _brokers.Produce(topic.Name, partition, batch, transactionalId);
        Assert.True(baseOffset == state.EndOffset, $"{topic.Name}-{partition}: appended at {baseOffset}, not {state.EndOffset}");
        state.EndOffset = baseOffset + GetRecordCount(batch);
        return baseOffset;
    }

    private static int GetRecordCount(byte[] batch)
    {
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        return header.RecordCount;
    }

    /// <summary>
    /// Creates a batch with keys from a small set, some null or long values, and timestamps that are partly out of order.
    /// </summary>
    private byte[] CreateBatch(BatchOptions batch)
    {
        using var output = new ByteWriter();
        using var headers = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(batch);
        var count = 1 + _random.Next(8);
        for (var i = 0; i < count; i++)
        {
            byte[]? value = _random.Next(12) == 0 ? null : new byte[_random.Next(10) == 0 ? 600 : _random.Next(40)];
            value?.AsSpan().Fill((byte)('a' + _random.Next(26)));
            headers.Reset();
            var hasHeader = _random.Next(5) == 0;
            if (hasHeader)
            {
                RecordHeaders.Write(headers, "h"u8, Encoding.ASCII.GetBytes($"{_random.Next(100)}"));
            }

            var key = Encoding.ASCII.GetBytes($"k{_random.Next(20)}");
            builder.Append(i, _nowMs + _random.Next(-300, 600), key, value, hasHeader ? 1 : 0, headers.Written);
        }

        builder.End();
        return output.Written.ToArray();
    }
}
