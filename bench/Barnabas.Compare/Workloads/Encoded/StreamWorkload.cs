namespace Barnabas.Compare.Workloads.Encoded;

/// <summary>One producer writes at a fixed rate, and one consumer reads the tail. Owned by the main thread.</summary>
internal sealed class StreamWorkload(string name, string title, BrokerSetup setup, int partitions, int valueBytes, int recordsPerSecond)
    : Workload(name, title, setup)
{
    /// <inheritdoc/>
    public override void Prepare(Contender contender) => contender.Keep(new ScratchTopics(contender, Name, topics: 1, partitions));

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var records = (long)Math.Ceiling(recordsPerSecond * contender.Seconds);
        List<double> latenciesMs = [];
        var usage = contender
            .Get<ScratchTopics>()
            .Write(
                (topic, _) =>
                {
                    (var pass, latenciesMs) = Loads.Stream(contender.Broker, topic, valueBytes, recordsPerSecond, records);
                    return pass;
                }
            );
        return [(Metric.Cpu, usage.CpuSecondsPerGb), .. Loads.GetLatencies(latenciesMs)];
    }

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => contender.Get<ScratchTopics>().Delete();
}
