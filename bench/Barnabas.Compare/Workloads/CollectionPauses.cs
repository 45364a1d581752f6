namespace Barnabas.Compare.Workloads;

/// <summary>
/// Measures garbage collection while every one of many partitions receives single records, which is its worst case. Stateless.
/// </summary>
internal static class CollectionPauses
{
    /// <summary>Allows 32 kB for the files of each partition, and a default round of a million batches a second.</summary>
    public const long DiskBytes = 8_000_000_000;

    private const int Partitions = 100_000;

    public static (Metric, double)[] Run(Contender contender)
    {
        var broker = contender.Broker;
        var port = FreePorts.Take();
        broker.Restart($"barnabas.http.listen=127.0.0.1:{port}");
        var topics = TopicSet.WithPartitions("topic-", contender.Scaled(Partitions));
        topics.Create(broker.Port);
        var shape = new ProduceShape(ValueBytes: 100, RecordsPerBatch: 1, Math.Min(topics.Partitions, 1000));

        // The first write to a partition costs more than later ones.
        Loads.Produce(broker, topics, shape, (long)topics.Partitions * shape.ValueBytes);
        var before = Http.ReadMetric(port, "barnabas_gc_pause_seconds_total");
        var usage = Loads.Produce(broker, topics, shape, bytes: long.MaxValue, contender.Seconds);
        var memory = contender.MeasureMemory();
        var pausedSeconds = Http.ReadMetric(port, "barnabas_gc_pause_seconds_total") - before;
        return
        [
            .. usage.Throughput,
            (Metric.PauseShare, 100 * pausedSeconds / usage.CpuSeconds),
            (Metric.LongestPause, 1000 * Http.ReadMetric(port, "barnabas_gc_pause_max_seconds")),
            .. memory,
        ];
    }
}
