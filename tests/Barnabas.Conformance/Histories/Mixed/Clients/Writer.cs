using Barnabas.Base.Seams;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Writes to the history's topic, the compacted topic and the topic with retention. Owned by one client thread.</summary>
internal sealed class Writer(OperationLog log, string bootstrap, RoundTopics topics, Randomness random, string name)
{
    private const int KeyCount = 30;

    private int _transactions;

    public void WriteIdempotently(ClientThread thread)
    {
        using var producer = new RecordingProducer(log, bootstrap, name, isTransactional: false);
        for (var writes = 1; thread.Pause(100); writes++)
        {
            Write(producer);

            // Several batches are in flight, but an outage does not build a backlog.
            if (writes % 5 == 0)
            {
                producer.Flush();
            }
        }

        producer.Flush();
    }

    /// <summary>Commits most transactions, aborts some, and abandons a few, which the next instance then aborts.</summary>
    public void WriteTransactions(ClientThread thread)
    {
        using var producer = new RecordingProducer(log, bootstrap, name, isTransactional: true);
        producer.Init();
        while (thread.Pause(random.Next(200)))
        {
            producer.Begin();
            Write(producer);
            thread.Pause(random.Next(300));
            Write(producer);
            producer.Flush();
            if (++_transactions % 23 == 0)
            {
                return;
            }

            if (_transactions % 4 == 0)
            {
                producer.Abort();
            }
            else
            {
                producer.Commit();
            }
        }
    }

    private void Write(RecordingProducer producer)
    {
        // A rare key's latest record is in a segment that has been compacted several times.
        var key = $"key-{random.Next(random.Chance(0.1) ? 20 * KeyCount : KeyCount)}";
        producer.Send(topics.Events, random.Next(RoundTopics.PartitionCount), key, paddingBytes: random.Next(1_500));
        producer.Send(topics.Keyed, random.Next(RoundTopics.PartitionCount), key, random.Next(200), isTombstone: random.Chance(0.1));
        producer.Send(topics.Aged, random.Next(RoundTopics.PartitionCount), key, random.Next(200));
    }
}
