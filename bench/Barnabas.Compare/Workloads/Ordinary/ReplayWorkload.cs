namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>
/// Measures the latency of Java clients at the tail of one topic, first alone and then while four Java consumers read a history of four
/// times the broker's memory limit. Owned by the main thread.
/// </summary>
internal sealed class ReplayWorkload(string name, string title, BrokerSetup setup) : Workload(name, title, setup)
{
    private const int HistoryFactor = 4,
        Partitions = 6;

    private static readonly TopicSet History = new("history", Topics: 1, Partitions);
    private static readonly ClientShape Tail = new(Backlog.ValueBytes)
    {
        Consumers = 1,
        Rate = 5000,
        ProducerSettings = "linger.ms=1",
    };
    private static readonly ClientShape Readers = new(Backlog.ValueBytes)
    {
        Producers = 0,
        Consumers = 4,
        Reading = Reading.Replay,
    };

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(memoryLimitBytes * HistoryFactor * 1.1);

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        History.Create(contender.Port);
        Loads.Produce(contender.Broker, History, Backlog, contender.MemoryLimitBytes * HistoryFactor);

        // These consumers stand for other machines, so they must not take a core from the measured clients or from the broker.
        contender.Keep(new JavaClients(contender.Broker.Folder, "nice", "-n", "19"));
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) => WithNewTopic<(Metric, double)[]>(contender, Partitions, topic =>
        {
            var (tail, readers) = (contender.Clients, contender.Get<JavaClients>());
            Evict(contender, History);
            tail.Open(contender, Setup, topic, Tail);
            var aloneMs = TrafficWorkload.Sustain(contender, Tail).Result.P99Ms;
            tail.Close();

            tail.Open(contender, Setup, topic, Tail);
            readers.Open(contender, Setup, History, Readers);
            tail.Start();
            var (usage, _) = readers.Measure(contender, Readers.ValueBytes, contender.Seconds);
            var disturbedMs = tail.Stop().P99Ms;
            readers.Close();
            tail.Close();
            return [.. usage.Throughput, (Metric.P99, aloneMs), (Metric.DisturbedP99, disturbedMs)];
        });
}
