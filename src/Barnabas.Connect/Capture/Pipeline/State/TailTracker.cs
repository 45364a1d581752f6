using Barnabas.Client;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline.State;

/// <summary>Remembers the last record that the open transaction has sent to each partition. Owned by a session's gate.</summary>
internal sealed class TailTracker
{
    private readonly Dictionary<TopicPartition, (SentRecord Record, long Sequence)> _sent = [];

    public void OnSent(string topic, int partition, SentRecord record, long sequence) =>
        _sent[new TopicPartition(topic, partition)] = (record, sequence);

    /// <summary>Waits for the offsets of the records, and adds them to the open transaction.</summary>
    public async ValueTask WriteAsync(TransactionWriter writer)
    {
        if (_sent.Count == 0)
        {
            return;
        }

        await writer.FlushAsync();
        foreach (var (partition, (record, sequence)) in _sent)
        {
            if (record.Offset is >= 0 and var offset)
            {
                var tail = new StoredTail(partition.Topic, partition.Partition, offset, sequence);
                writer.SetState(tail.Key, StateRecords.Write(tail));
            }
        }

        _sent.Clear();
    }
}
