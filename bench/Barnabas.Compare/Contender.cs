namespace Barnabas.Compare;

/// <summary>One of the compared brokers, for the duration of a workload. Owned by the <see cref="Comparison"/>.</summary>
/// <param name="Name">The name in the results.</param>
/// <param name="Broker">The broker's process.</param>
/// <param name="Scale">The factor for the amount of data and the duration of a run.</param>
/// <param name="MemoryLimitBytes">The broker's memory limit, including its page cache, or 0 for none.</param>
internal sealed record Contender(string Name, BenchBroker Broker, double Scale, long MemoryLimitBytes)
{
    /// <summary>The names of the contenders.</summary>
    public const string Barnabas = "barnabas",
        Baseline = "baseline",
        Kafka = "kafka";

    public int Port => Broker.Port;

    /// <summary>Returns a scaled amount, which is at least 1.</summary>
    public long Scaled(long amount) => Math.Max(1, (long)(amount * Scale));
}
