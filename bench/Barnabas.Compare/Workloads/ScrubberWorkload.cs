namespace Barnabas.Compare.Workloads;

/// <summary>
/// Measures a steady load on three nodes with and without the scrubber. The nodes use the real disk, because a loop device would read its
/// image from the page cache. Owned by the main thread.
/// </summary>
internal sealed class ScrubberWorkload()
    : Workload(
        "scrubber",
        "Live records while three nodes scrub",
        new("scrubber")
        {
            Nodes = 3,
            RunsAlone = true,
            Peer = null,
        }
    )
{
    private const string RateKey = "barnabas.log.scrub.bytes.per.second";
    private const long HistoryBytes = 2_400_000_000,
        MinHistoryBytes = 200_000_000;
    private const int RecordsPerSecond = 1000,
        DefaultMiBPerSecond = 4;

    private const int MaxAttempts = 3;

    // A disabled scrubber checks its rate again after its pause, so a short change of the rate stops it for exactly that time.
    private const double PauseSeconds = 5,
        DisabledSeconds = 0.7,
        SettleSeconds = 1.2,
        WindowSeconds = 3.5;

    private static readonly TopicSet History = CreateTopic("history"),
        Produced = CreateTopic("produced"),
        Streamed = CreateTopic("streamed");

    private static readonly ProduceShape Shape = new(ValueBytes: 1000, RecordsPerBatch: 16, BatchesPerRequest: 4) { IsIdempotent = true };

    /// <inheritdoc/>
    public override int Rounds => 61;

    /// <inheritdoc/>
    public override string DescribeRound(double seconds) => $"twice {WindowSeconds} s";

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        SetScrubber(contender, isOn: false);
        Array.ForEach([History, Produced, Streamed], topic => topic.Create(contender.Ports));
        Loads.Produce(contender.Broker, History, Shape, Math.Max(MinHistoryBytes, contender.Scaled(HistoryBytes)));

        // A pass covers the logs that exist shortly after a broker's start.
        foreach (var node in contender.Nodes)
        {
            node.Restart("");
            ClusterState.WaitForFullIsr(contender.Nodes.First(other => other != node));
        }

        ClusterState.RestoreLeaders(contender.Broker);
        Evict(contender, History);
        Linux.SyncFileSystem(contender.Broker.Folder);
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var (off, on) = MeasurePair(contender);
        return
        [
            (Metric.ProduceUnscrubbed, off.ProduceMs),
            (Metric.ProduceScrubbed, on.ProduceMs),
            (Metric.ProduceScrubFactor, on.ProduceMs / off.ProduceMs),
            (Metric.DeliveryUnscrubbed, off.DeliveryMs),
            (Metric.DeliveryScrubbed, on.DeliveryMs),
            (Metric.DeliveryScrubFactor, on.DeliveryMs / off.DeliveryMs),
            (Metric.ScrubRate, on.MiBPerSecond.Min()),
        ];
    }

    private static TopicSet CreateTopic(string prefix) => new(prefix, Topics: 1, PartitionsPerTopic: 4) { Replicas = [1, 2, 3] };

    private static void SetScrubber(Contender contender, bool isOn)
    {
        using var client = new LoadClient(contender.Port);
        client.SetConfig(LoadClient.BrokerResource, "", RateKey, isOn ? null : "0");
    }

    private static (Window Off, Window On) MeasurePair(Contender contender)
    {
        for (var attempt = 1; ; attempt++)
        {
            // The random pause keeps the kernel's periodic writeback from always falling into the same window.
            Wait.For(Random.Shared.NextDouble());
            SetScrubber(contender, isOn: false);
            var startNs = Linux.NowNs;
            Wait.For(DisabledSeconds);
            SetScrubber(contender, isOn: true);
            var off = Measure(contender, startNs + (long)(SettleSeconds * 1e9));
            var on = Measure(contender, startNs + (long)((PauseSeconds + SettleSeconds) * 1e9));

            // The time of a read adds to the scrubber's pause, and the kernel reads ahead, so the rate is not exactly the limit.
            var (highestOff, lowestOn) = (off.MiBPerSecond.Max(), on.MiBPerSecond.Min());
            if (contender.IsWarmingUp || (highestOff < 0.1 * DefaultMiBPerSecond && lowestOn > 0.85 * DefaultMiBPerSecond))
            {
                return (off, on);
            }

            if (attempt == MaxAttempts)
            {
                throw new InvalidOperationException(
                    $"a node read {highestOff:F1} MiB/s from the disk while the scrubber was off, and one read {lowestOn:F1} MiB/s while "
                        + "it was on. Stop other work on the machine, or raise --scale for more old data"
                );
            }
        }
    }

    private static Window Measure(Contender contender, long startNs)
    {
        Linux.SleepUntil(startNs);

        // The live records stay in the page cache, so only the scrubber reads from the disk.
        var (before, beganNs, deliveryMs) = (Array.ConvertAll(contender.Nodes, node => node.Process.DiskReadMiB()), Linux.NowNs, 0.0);
        var produceMs = ProduceProbe.MeasureP99(contender.Port, Produced, RecordsPerSecond, recordsPerRequest: 1, () =>
        {
            const long Records = (long)(WindowSeconds * RecordsPerSecond);
            deliveryMs = Loads.GetQuantile(Loads.Stream(contender.Broker, Streamed, 1000, RecordsPerSecond, Records).LatenciesMs, 0.99);
        });
        var seconds = (Linux.NowNs - beganNs) / 1e9;
        return new(
            produceMs,
            deliveryMs,
            [.. contender.Nodes.Zip(before, (node, earlier) => (node.Process.DiskReadMiB() - earlier) / seconds)]
        );
    }

    private sealed record Window(double ProduceMs, double DeliveryMs, double[] MiBPerSecond);
}
