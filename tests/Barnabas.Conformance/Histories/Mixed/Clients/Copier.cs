using Barnabas.Base.Seams;
using Confluent.Kafka;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Copies committed records in a group, and commits its offsets in the same transaction. Owned by one thread.</summary>
internal sealed class Copier(OperationLog log, string bootstrap, RoundTopics topics, Randomness random, string name)
{
    public const string Group = "copiers";

    private int _transactions;

    /// <summary>Runs one instance. It ends after an abort, so that the group rebalances and resumes at its committed offsets.</summary>
    public void Copy(ClientThread thread)
    {
        using var producer = new RecordingProducer(log, bootstrap, name, isTransactional: true, Group);
        producer.Init();
        using var consumer = new RecordingConsumer(log, bootstrap, $"reader-of-{name}", Group, isCommitted: true);
        consumer.Subscribe(topics.Events);
        while (thread.Pause(300))
        {
            if (consumer.Poll(maxRecords: 50) is not { Count: > 0 } records)
            {
                continue;
            }

            producer.Begin();
            foreach (var record in records.Where(record => !DelayedWorkload.IsDelayed(record.Message.Value)))
            {
                var source = $"{RecordingConsumer.Format(record.TopicPartition)}@{record.Offset.Value}";
                producer.Send(topics.Copies, random.Next(RoundTopics.PartitionCount), source, copyOf: source);
            }

            var offsets = records.GroupBy(
                record => record.TopicPartition,
                (at, read) => new TopicPartitionOffset(at, read.Last().Offset + 1)
            );
            producer.SendOffsets(Group, [.. offsets], consumer.Member);
            producer.Flush();
            if (++_transactions % 25 == 0)
            {
                producer.Abort();
                return;
            }

            producer.Commit();
        }
    }
}
