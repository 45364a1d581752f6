namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>Java producers write as fast as they can, or at a fixed rate while a consumer group reads. Owned by the main thread.</summary>
internal sealed class TrafficWorkload(string name, string title, BrokerSetup setup, int partitions, ClientShape shape)
    : Workload(name, title, setup)
{
    private const double MaxLagSeconds = 1;

    /// <summary>The number of topics at scale 1, each with the given number of partitions.</summary>
    public int Topics { get; init; } = 1;

    /// <summary>The number of additional partitions at scale 1, which have no traffic.</summary>
    public int IdlePartitions { get; init; }

    /// <summary>Runs a load at its fixed rate, and fails unless the consumers have all records soon after the last one was due.</summary>
    public static (Usage Usage, ClientResult Result) Sustain(Contender contender, ClientShape shape)
    {
        var measured = contender.Clients.Measure(contender, shape.ValueBytes, contender.Seconds);
        var lagSeconds = measured.Usage.Seconds - contender.Seconds;
        return contender.IsWarmingUp || Math.Max(lagSeconds, measured.Result.P50Ms / 1000) <= MaxLagSeconds
            ? measured
            : throw new InvalidOperationException(
                $"it did not sustain {contender.Scaled(shape.Rate):N0} records/s: the last record was {lagSeconds:F1} s late, and the "
                    + $"median latency was {measured.Result.P50Ms:N0} ms. Stop other work on the machine, or lower --scale"
            );
    }

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        contender.Keep(new ScratchTopics(contender, Name, Topics == 1 ? 1 : contender.Scaled(Topics), partitions));
        if (IdlePartitions > 0)
        {
            TopicSet.WithPartitions("idle", contender.Scaled(IdlePartitions)).Create(contender.Ports);
        }
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        (Metric, double)[] memory = [];
        ClientResult result = default;
        Usage Pass(double seconds) =>
            contender
                .Get<ScratchTopics>()
                .Write(
                    (topics, freeBytes) =>
                    {
                        contender.Clients.Open(contender, Setup, topics, shape);
                        (var usage, result) =
                            shape.Rate > 0
                                ? Sustain(contender, shape)
                                : contender.Clients.Measure(contender, shape.ValueBytes, seconds, freeBytes / shape.ValueBytes);
                        memory = contender.MeasureMemory();
                        contender.Clients.Close();
                        return usage;
                    }
                );

        if (shape.Rate == 0)
        {
            return [.. Usage.Repeat(contender.Seconds, Pass).Throughput, .. memory];
        }

        var total = Pass(contender.Seconds);
        return
        [
            (Metric.Cpu, total.CpuSecondsPerGb),
            (Metric.Cores, total.CpuPercent),
            (Metric.P50, result.P50Ms),
            (Metric.P99, result.P99Ms),
            .. memory,
        ];
    }

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => contender.Get<ScratchTopics>().Delete();
}
