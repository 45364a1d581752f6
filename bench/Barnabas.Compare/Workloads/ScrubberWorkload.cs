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
    private const long HistoryBytes = 1_000_000_000,
        MinHistoryBytes = 200_000_000;
    private const int RecordsPerSecond = 1000,
        DefaultMiBPerSecond = 4;

    // A disabled scrubber checks its rate every five seconds.
    private const int SwitchSeconds = 6;

    private static readonly TopicSet History = CreateTopic("history"),
        Produced = CreateTopic("produced"),
        Streamed = CreateTopic("streamed");

    private static readonly ProduceShape Shape = new(ValueBytes: 1000, RecordsPerBatch: 16, BatchesPerRequest: 4) { IsIdempotent = true };

    /// <inheritdoc/>
    public override int Rounds => 5;

    /// <inheritdoc/>
    public override int MinSeconds => Options.DefaultSeconds;

    /// <inheritdoc/>
    public override string DescribeRound(double seconds) => $"twice {seconds} s";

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
        contender.Keep(new Queue<bool>([true, false]));
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var order = contender.Get<Queue<bool>>();
        var phases = order.ToDictionary(isOn => isOn, isOn => Measure(contender, isOn));
        order.Enqueue(order.Dequeue());
        var (off, on) = (phases[false], phases[true]);
        return
        [
            (Metric.ProduceUnscrubbed, off.ProduceMs),
            (Metric.ProduceScrubbed, on.ProduceMs),
            (Metric.ProduceScrubFactor, on.ProduceMs / off.ProduceMs),
            (Metric.DeliveryUnscrubbed, off.DeliveryMs),
            (Metric.DeliveryScrubbed, on.DeliveryMs),
            (Metric.DeliveryScrubFactor, on.DeliveryMs / off.DeliveryMs),
            (Metric.ScrubRate, on.MiBPerSecond),
        ];
    }

    private static TopicSet CreateTopic(string prefix) => new(prefix, Topics: 1, PartitionsPerTopic: 4) { Replicas = [1, 2, 3] };

    private static void SetScrubber(Contender contender, bool isOn)
    {
        using var client = new LoadClient(contender.Port);
        client.SetConfig(LoadClient.BrokerResource, "", RateKey, isOn ? null : "0");
    }

    private static (double ProduceMs, double DeliveryMs, double MiBPerSecond) Measure(Contender contender, bool isOn)
    {
        SetScrubber(contender, isOn);
        Linux.SyncFileSystem(contender.Broker.Folder);
        Wait.For(SwitchSeconds);

        // The live records stay in the page cache, so only the scrubber reads from the disk.
        var (before, startNs, deliveryMs) = (Array.ConvertAll(contender.Nodes, node => node.Process.DiskReadMiB()), Linux.NowNs, 0.0);
        var produceMs = ProduceProbe.MeasureP99(contender.Port, Produced, RecordsPerSecond, recordsPerRequest: 1, () =>
        {
            var records = (long)Math.Ceiling(contender.Seconds * RecordsPerSecond);
            deliveryMs = Loads.GetQuantile(Loads.Stream(contender.Broker, Streamed, 1000, RecordsPerSecond, records).LatenciesMs, 0.99);
        });
        var seconds = (Linux.NowNs - startNs) / 1e9;
        var rates = contender.Nodes.Zip(before, (node, earlier) => (node.Process.DiskReadMiB() - earlier) / seconds).ToList();

        // The time of a read adds to the scrubber's pause, and the kernel reads ahead, so the rate is not exactly the limit.
        return contender.IsWarmingUp || (isOn ? rates.Min() > 0.85 * DefaultMiBPerSecond : rates.Max() < 0.1 * DefaultMiBPerSecond)
            ? (produceMs, deliveryMs, rates.Min())
            : throw new InvalidOperationException(
                $"the nodes read {rates.Min():F1} to {rates.Max():F1} MiB/s from the disk while the scrubber was {(isOn ? "on" : "off")}. "
                    + "Stop other work on the machine, or raise --scale for more old data"
            );
    }
}
