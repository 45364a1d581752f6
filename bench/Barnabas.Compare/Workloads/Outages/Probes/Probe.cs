using Barnabas.Compare.Workloads.Outages.Calculations;

namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>
/// An idempotent producer and a group consumer of one client library, with its default timeouts, on a topic of their own. They run until
/// the process ends. Thread-safe.
/// </summary>
/// <param name="topic">The topic.</param>
/// <param name="writes">The metric for the pause of the writes.</param>
/// <param name="reads">The metric for the pause of the reads.</param>
internal abstract class Probe(string topic, Metric writes, Metric reads)
{
    private const int IntervalMs = 33;

    private volatile bool _isStopped;

    public string Topic => topic;

    public ProbeLedger Ledger { get; } = new(() => ProbeLedger.Now);

    /// <summary>Starts to consume, and to send ten records a second to each partition.</summary>
    public void Start(Endpoint endpoint, string group)
    {
        var send = Connect(endpoint, group);
        RunInBackground(() =>
        {
            try
            {
                for (; !_isStopped; Thread.Sleep(IntervalMs))
                {
                    var (partition, value) = Ledger.Add();
                    send(partition, value);
                }
            }
            catch (IOException) when (_isStopped)
            {
                // A Java producer that waits for metadata blocks this thread until the round kills its process.
            }
        });
    }

    public void StopSending() => _isStopped = true;

    public (Metric, double)[] MeasurePauses(double start, double end)
    {
        var pauses = Ledger.GetPauses(start, end);
        return [.. writes.ToValues(pauses.Writes), .. reads.ToValues(pauses.Reads)];
    }

    protected static void RunInBackground(Action action) => new Thread(() => action()) { IsBackground = true }.Start();

    /// <summary>Creates the clients, and returns the action that sends a value to a partition without waiting.</summary>
    protected abstract Action<int, string> Connect(Endpoint endpoint, string group);
}
