namespace Barnabas.Compare.Workloads.Tiering;

/// <summary>Compares what the store sends with what a slow consumer of many partitions receives. Stateless.</summary>
internal static class WideReplayScenario
{
    private const long PartitionBytes = 12_000_000,
        ReadBytes = 280_000_000,
        BytesPerSecond = 2_000_000;

    private static readonly TopicSet History = new("wide", Topics: 1, PartitionsPerTopic: 96);

    public static void Prepare(Contender contender)
    {
        TieredTopics.UseBucket(contender);
        TieredTopics.WriteHistory(contender, History, contender.Scaled(History.Partitions * PartitionBytes));
    }

    public static (Metric, double)[] Run(Contender contender)
    {
        var port = FreePorts.Take();
        contender.Broker.Restart($"barnabas.http.listen=127.0.0.1:{port}");
        History.WaitUntilServed(contender.Port);
        using var consumer = new Consumer(contender.Port, History);
        for (var startNs = Linux.NowNs; GetDeliveredBytes() < contender.Scaled(ReadBytes); )
        {
            Linux.SleepUntil(startNs + (GetDeliveredBytes() * (1_000_000_000 / BytesPerSecond)));
            consumer.ReadUntil(consumer.Records + 1);
        }

        // The downloads that the last fetch has started count too.
        Wait.For(2);
        return [(Metric.DownloadFactor, Http.ReadMetric(port, "barnabas_tier_downloaded_bytes_total") / GetDeliveredBytes())];

        long GetDeliveredBytes() => consumer.Records * TieredTopics.Shape.ValueBytes;
    }
}
