using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>
/// A mixed workload: idempotent and non-idempotent producers with acks=1 and acks=all, transactional and non-transactional writes to
/// compacted topics, size and time retention with small segments, DeleteRecords, topic administration and offset commits. The seed
/// determines the workload, except for effects of the broker's speed. Owned by the test. During a round, each actor has a dedicated thread.
/// </summary>
internal sealed class MixedLoad
{
    private static readonly WriterOptions Plain = new(1, IsIdempotent: false);
    private static readonly WriterOptions PlainAll = new(-1, IsIdempotent: false);
    private static readonly WriterOptions Idempotent = new(-1, IsIdempotent: true);
    private static readonly RetentionLimits NoRetention = new();

    private readonly List<PartitionModel> _partitions = [];
    private readonly List<LoadActor> _actors = [];
    private readonly List<KeyedWriter> _keyed = [];
    private readonly List<(string Topic, string Key, string Value)> _configs = [];
    private readonly Randomness _random;
    private Thread[] _threads = [];
    private int _writerCount;

    public MixedLoad(Randomness random)
    {
        _random = random;
        Add("kept", 0, NoRetention, Plain, Idempotent);
        Add("kept", 1, NoRetention, PlainAll, Idempotent);
        Add("sized", 0, new RetentionLimits(RetentionBytes: 900_000), Idempotent, Plain);
        Add("timed", 0, new RetentionLimits(RetentionMs: 3_000), Idempotent);
        Add("trimmed", 0, NoRetention, PlainAll);
        _configs.AddRange([("sized", "retention.bytes", "900000"), ("timed", "retention.ms", "3000")]);
        _actors.Add(new RecordDeleter(_partitions[^1], _random.Split()));
        _actors.Add(new OffsetCommitter("readers", "kept", _random.Split()));
        _actors.Add(new TopicAdmin(_random.Split()));
        AddKeyed("keyed", isTransactional: false);
        AddKeyed("ledger", isTransactional: true);
    }

    /// <summary>Broker settings with short intervals, so that a short run exercises the background tasks.</summary>
    public static Dictionary<string, string> BrokerSettings =>
        new()
        {
            ["log.retention.check.interval.ms"] = "300",
            ["log.initial.task.delay.ms"] = "100",
            ["log.segment.delete.delay.ms"] = "100",
            ["log.flush.offset.checkpoint.interval.ms"] = "300",
            ["log.flush.start.offset.checkpoint.interval.ms"] = "100",
            ["replica.high.watermark.checkpoint.interval.ms"] = "300",
            ["barnabas.log.journal.checkpoint.ms"] = "300",
            ["log.cleaner.backoff.ms"] = "20",
            ["log.cleaner.min.cleanable.ratio"] = "0.01",
            ["offsets.topic.segment.bytes"] = "50000",
            ["transaction.partition.verification.enable"] = "false", // the load's transactions bypass the coordinator
            ["metadata.log.max.record.bytes.between.snapshots"] = "60000",
            ["metadata.max.retention.bytes"] = "200000",
        };

    /// <summary>The number of responses received in this round.</summary>
    public long ResponseCount => _actors.Sum(actor => actor.ResponseCount);

    /// <summary>The number of requests in this round that have no response.</summary>
    public long InFlightCount => _actors.Sum(actor => actor.Sent - actor.ResponseCount);

    /// <summary>The number of acknowledged batches whose loss was permitted.</summary>
    public int LostBatchCount => _partitions.Sum(partition => partition.LostBatchCount);

    /// <summary>Whether any actor has stopped.</summary>
    public bool HasEnded => Array.Exists(_threads, thread => !thread.IsAlive);

    /// <summary>Creates the topics on an empty broker.</summary>
    public void CreateTopics(int port)
    {
        using var connection = new WireClient(port);
        var keyed = _keyed.Select(writer => (writer.Topic, Count: 1, SegmentBytes: "40000"));
        var topics = _partitions.GroupBy(partition => partition.Topic).Select(group => (Topic: group.Key, group.Count(), "300000"));
        foreach (var (topic, count, segmentBytes) in topics.Concat(keyed))
        {
            var request = new CreateTopicsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new()
                    {
                        Name = topic,
                        NumPartitions = count,
                        ReplicationFactor = 1,
                        Configs =
                        [
                            new() { Name = "internal.segment.bytes", Value = segmentBytes },
                            .. _configs
                                .Where(config => config.Topic == topic)
                                .Select(config => new CreateTopicsRequest.CreatableTopicConfig { Name = config.Key, Value = config.Value }),
                        ],
                    },
                ],
            };
            Assert.Equal(ErrorCode.None, connection.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
        }
    }

    /// <summary>Notifies the writers that a clean shutdown has started.</summary>
    public void OnCleanShutdownStarted() =>
        _partitions.ForEach(partition => partition.Writers.ForEach(writer => writer.OnCleanShutdownStarted()));

    /// <summary>Starts all actors.</summary>
    public void Start(int port)
    {
        _actors.ForEach(actor => actor.Reset());
        _threads = [.. _actors.Select(actor => new Thread(() => actor.Run(port)) { IsBackground = true })];
        Array.ForEach(_threads, thread => thread.Start());
    }

    /// <summary>Ignores all responses from now until <see cref="Stop"/>.</summary>
    public void OnPowerLoss() => _actors.ForEach(actor => actor.SetPowerOff(true));

    /// <summary>Waits for all actors to finish after the broker has stopped.</summary>
    public void Stop()
    {
        Array.ForEach(_threads, thread => Assert.True(thread.Join(Polling.Limit), "a client did not stop after the broker was killed"));
        _actors.ForEach(actor => actor.SetPowerOff(false));
        var failed = _actors.Find(actor => actor.Failure is not null);
        DataLossException.ThrowUnless(failed is null, $"{failed?.Name} failed: {failed?.Failure}");
    }

    /// <summary>Verifies that a restarted broker retained everything it acknowledged.</summary>
    /// <param name="port">The broker's port.</param>
    /// <param name="promise">Specifies which records may be lost.</param>
    /// <param name="readAll">Whether to read all records instead of only the new ones.</param>
    public void Verify(int port, DurabilityGuarantee promise, bool readAll)
    {
        using var connection = new WireClient(port);
        _partitions.ForEach(partition => partition.Verify(connection, promise, readAll));
        _actors.ForEach(actor => actor.Verify(connection, promise));
    }

    /// <summary>Whether retention and compaction have removed records, and an aborted transaction was read.</summary>
    public bool HasSufficientCoverage =>
        _partitions.TrueForAll(partition => !partition.HasRetention || partition.Start > 0)
        && _keyed.TrueForAll(writer => writer.Model.HasShrunk)
        && _keyed.Exists(writer => writer.Model.HasAborted);

    /// <summary>Fails unless the load exercised deletion, compaction and aborted transactions.</summary>
    public void AssertSufficientCoverage()
    {
        var starts = string.Join(", ", _partitions.Select(partition => $"{partition} starts at {partition.Start}"));
        var shrunk = string.Join(", ", _keyed.Where(writer => writer.Model.HasShrunk).Select(writer => writer.Topic));
        DataLossException.ThrowUnless(_keyed.Exists(writer => writer.Model.HasAborted), "no aborted transaction was read");
        DataLossException.ThrowUnless(HasSufficientCoverage, $"too few records were deleted: {starts}; compacted topics: {shrunk}");
    }

    private void Add(string topic, int number, RetentionLimits trimming, params WriterOptions[] writers)
    {
        var partition = new PartitionModel(topic, number, trimming);
        _partitions.Add(partition);
        foreach (var kind in writers)
        {
            var writer = new RecordWriter(++_writerCount, partition, kind, _random.Split());
            partition.Writers.Add(writer);
            _actors.Add(writer);
        }
    }

    private void AddKeyed(string topic, bool isTransactional)
    {
        var writer = new KeyedWriter(topic, isTransactional, _random.Split());
        _keyed.Add(writer);
        _actors.Add(writer);
        _configs.AddRange([(topic, "cleanup.policy", "compact"), (topic, "delete.retention.ms", "300")]);
    }
}
