using Barnabas.Base.Seams;
using Confluent.Kafka;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Follows the history's topic from an earlier offset, so that it also reads evicted segments. Owned by one thread.</summary>
internal sealed class Rereader(OperationLog log, string bootstrap, RoundTopics topics, Randomness random)
{
    private readonly long[] _positions = new long[RoundTopics.PartitionCount];
    private bool _isCommitted;

    /// <summary>Runs one instance for a few seconds. The instances alternate between the isolation levels.</summary>
    public void Read(ClientThread thread)
    {
        _isCommitted = !_isCommitted;
        using var consumer = new RecordingConsumer(log, bootstrap, "rereader", "rereaders", _isCommitted);
        consumer.Assign([
            .. _positions.Select(
                (position, partition) => new TopicPartitionOffset(topics.Events, partition, random.Next((int)position + 1))
            ),
        ]);
        for (var polls = 0; polls < 40 && thread.Pause(100); polls++)
        {
            foreach (var record in consumer.Poll(maxRecords: 500))
            {
                _positions[record.Partition] = Math.Max(_positions[record.Partition], record.Offset);
            }
        }
    }
}
