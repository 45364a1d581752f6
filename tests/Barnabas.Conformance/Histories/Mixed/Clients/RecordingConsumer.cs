using Barnabas.Histories.Model;
using Confluent.Kafka;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>A librdkafka consumer that records its operations, without the released delayed records. Owned by one thread.</summary>
internal sealed class RecordingConsumer : IDisposable
{
    private const int PollMs = 100;

    private readonly OperationLog _log;
    private readonly string _who;
    private readonly List<ConsumeResult<Ignore, string>> _batch = [];
    private readonly IConsumer<Ignore, string> _consumer;
    private readonly RdkafkaHandle _handle;

    public RecordingConsumer(OperationLog log, string bootstrap, string name, string group, bool isCommitted)
    {
        (_log, _who) = (log, log.CreateName(name));
        log.Add(
            new Entry
            {
                Op = Operation.Client,
                Who = _who,
                Group = group,
                Protocol = "eager",
                Committed = isCommitted,
                SessionMs = RdkafkaSettings.SessionMs,
                PollIntervalMs = RdkafkaSettings.PollIntervalMs,
            }
        );
        _consumer = new ConsumerBuilder<Ignore, string>(RdkafkaSettings.CreateConsumer(bootstrap, group, isCommitted))
            .SetLogHandler((_, _) => { })
            .SetPartitionsAssignedHandler((_, partitions) => OnRebalance(Operation.Assigned, partitions))
            .SetPartitionsRevokedHandler((_, offsets) => OnRebalance(Operation.Revoked, offsets.Select(each => each.TopicPartition)))
            .SetPartitionsLostHandler((_, offsets) => OnRebalance(Operation.Lost, offsets.Select(each => each.TopicPartition)))
            .Build();
        _handle = new RdkafkaHandle(_consumer, log.Monitor);
    }

    public IConsumerGroupMetadata Member
    {
        get
        {
            IConsumerGroupMetadata member = null!;
            _handle.Call(nameof(Member), () => member = _consumer.ConsumerGroupMetadata);
            return member;
        }
    }

    /// <summary>Returns a partition as the history names it.</summary>
    public static string Format(TopicPartition partition) => $"{partition.Topic}-{partition.Partition.Value}";

    public void Subscribe(string topic) => _consumer.Subscribe(topic);

    /// <summary>Reads from these offsets without joining the group.</summary>
    public void Assign(IReadOnlyList<TopicPartitionOffset> offsets)
    {
        _consumer.Assign(offsets);
        _log.Add(
            new Entry
            {
                Op = Operation.Seek,
                Who = _who,
                Offsets = offsets.ToDictionary(each => Format(each.TopicPartition), each => each.Offset.Value),
            }
        );
    }

    /// <summary>Returns the available records. A rebalance discards the earlier ones, because the next owner reads them again.</summary>
    public IReadOnlyList<ConsumeResult<Ignore, string>> Poll(int maxRecords)
    {
        _batch.Clear();
        var fromUs = _log.NowUs;
        List<TopicPartition> assignment = [];
        _handle.Call(nameof(Poll), () =>
        {
            while (_batch.Count < maxRecords && _consumer.Consume(_batch.Count == 0 ? PollMs : 0) is { } result)
            {
                _batch.Add(result);
            }

            assignment = _consumer.Assignment;
        });
        _log.Add(
            new Entry
            {
                Op = Operation.Poll,
                Who = _who,
                From = fromUs,
                Partitions = [.. assignment.Select(Format)],
                Records =
                [
                    .. _batch
                        .Where(result => !DelayedWorkload.IsDelayed(result.Message.Value))
                        .Select(result => new ConsumedRecord(Format(result.TopicPartition), result.Offset, result.Message.Value)),
                ],
            }
        );
        return _batch;
    }

    public void Dispose()
    {
        _log.Add(new Entry { Op = Operation.Closing, Who = _who });
        try
        {
            if (!_handle.IsAbandoned)
            {
                // The session timeout limits this call.
                _handle.Call("Close", _consumer.Close);
            }
        }
        finally
        {
            _handle.Dispose();
        }
    }

    private void OnRebalance(Operation operation, IEnumerable<TopicPartition> partitions)
    {
        _batch.Clear();
        _log.Add(
            new Entry
            {
                Op = operation,
                Who = _who,
                Partitions = [.. partitions.Select(Format)],
            }
        );
    }
}
