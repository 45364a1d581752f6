namespace Barnabas.Compare.Workloads;

/// <summary>Measures a steady acks=all load, first with an idle log cleaner and then while it compacts another topic. Stateless.</summary>
internal static class CleanerLatency
{
    private const string Compacted = "compacted",
        DirtyRatio = "min.cleanable.dirty.ratio";
    private const int Megabytes = 1500,
        MinMegabytes = 16,
        Partitions = 4,
        RecordsPerRequest = 5;

    public static (Metric, double)[] Run(Contender contender, int requestsPerSecond)
    {
        var (broker, topic) = (contender.Broker, new TopicSet("load", Topics: 1, Partitions));
        broker.Restart("log.cleaner.enable=false");
        Populate(broker.Port, Math.Max(MinMegabytes, contender.Scaled(Megabytes)));
        broker.Restart("log.cleaner.enable=true log.cleaner.backoff.ms=100");
        Linux.SyncFileSystem(broker.Folder);
        topic.Create(broker.Port);

        using var admin = new LoadClient(broker.Port);
        double Measure(Action action) => ProduceProbe.MeasureP99(broker.Port, topic, requestsPerSecond, RecordsPerRequest, action);
        _ = Measure(() => Wait.For(contender.Seconds / 2));
        var (idleMs, seconds) = (Measure(() => Wait.For(contender.Seconds)), 0.0);
        var busyMs = Measure(() =>
        {
            admin.SetConfig(LoadClient.TopicResource, Compacted, DirtyRatio, "0.01");
            seconds = Wait.Time(() => Wait.Until("the topic is compacted", () => IsCleaned(broker.Data)));
        });
        return [(Metric.P99Before, idleMs), (Metric.P99Meanwhile, busyMs), (Metric.Duration, seconds)];
    }

    private static void Populate(int port, int megabytes)
    {
        using var client = new LoadClient(port);
        var segmentBytes = $"{Math.Max(1, megabytes / 32) << 20}";
        client.CreateTopic(Compacted, Partitions, ("cleanup.policy", "compact"), ("segment.bytes", segmentBytes), (DirtyRatio, "1"));

        // About a third of the records survive compaction.
        var (batches, random) = (megabytes * 10, new Random(1));
        for (var batch = 0; batch < batches; batch++)
        {
            client.Produce(Compacted, batch % Partitions, LoadClient.CreateBatch(random, 100, keys: batches * 100 / Partitions / 3));
        }
    }

    // The cleaner writes a partition's checkpoint when it has finished that partition.
    private static bool IsCleaned(string data)
    {
        var path = Path.Combine(data, "cleaner-offset-checkpoint");
        return File.Exists(path) && File.ReadLines(path).Count(line => line.StartsWith(Compacted, StringComparison.Ordinal)) == Partitions;
    }
}
