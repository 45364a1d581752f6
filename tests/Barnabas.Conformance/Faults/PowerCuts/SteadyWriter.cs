using Barnabas.Base.Seams;
using Barnabas.Conformance.Histories.Mixed;
using Barnabas.Conformance.Histories.Mixed.Clients;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>
/// An idempotent producer that writes every few milliseconds, so that each power cut finds recent acknowledgements and batches in flight.
/// Owned by its client thread.
/// </summary>
internal sealed class SteadyWriter(OperationLog log, string bootstrap, string topic, Randomness random)
{
    private const int RecordsPerFlush = 40;

    private int _flushes;

    /// <summary>How often all records that the client had sent had an outcome. Any thread may read it.</summary>
    public int Flushes => Volatile.Read(ref _flushes);

    public void Write(ClientThread thread)
    {
        using var producer = new RecordingProducer(log, bootstrap, "steady", isTransactional: false);
        for (var sends = 1; thread.Pause(3); sends++)
        {
            // A few records are too large for the shared journal.
            producer.Send(topic, random.Next(RoundTopics.PartitionCount), "steady", random.Next(random.Chance(0.002) ? 100_000 : 200));

            // An outage then builds no backlog.
            if (sends % RecordsPerFlush == 0)
            {
                producer.Flush();
                Interlocked.Increment(ref _flushes);
            }
        }

        producer.Flush();
    }
}
