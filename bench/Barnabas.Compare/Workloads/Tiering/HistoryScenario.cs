namespace Barnabas.Compare.Workloads.Tiering;

/// <summary>Reads history from a store: alone, with a hundred consumers, and alongside a live consumer. Stateless.</summary>
internal static class HistoryScenario
{
    private const int Readers = 100,
        LiveRecordsPerSecond = 20_000,
        HistoryRecordsPerSecond = 50_000;
    private const long HistoryBytes = 1_000_000_000;

    // A shorter round may end before the first upload, and cannot be published.
    private const int MinVerifiedSeconds = 5;

    private static readonly TopicSet History = new("history", Topics: 1, PartitionsPerTopic: 1);

    public static void PrepareBucket(Contender contender)
    {
        TieredTopics.UseBucket(contender);
        TieredTopics.WriteHistory(contender, History, contender.Scaled(HistoryBytes));
    }

    public static void PrepareDirectory(Contender contender)
    {
        TieredTopics.UseDirectory(contender);
        TieredTopics.WriteHistory(contender, History, contender.Scaled(HistoryBytes));
    }

    public static (Metric, double)[] Run(Contender contender) =>
        [.. ReadAlone(contender), .. ReadConcurrently(contender), .. DisturbLiveConsumer(contender)];

    // Returns the number of records.
    private static long EmptyCaches(Contender contender)
    {
        contender.Broker.Restart("");
        Wait.For(2);
        return History.WaitUntilServed(contender.Port)[0];
    }

    private static (Metric, double)[] ReadAlone(Contender contender)
    {
        var records = EmptyCaches(contender);
        using var consumer = new Consumer(contender.Port, History);
        var firstSeconds = 0.0;
        var usage = Usage.Measure(contender.CpuSeconds, TieredTopics.Shape.ValueBytes, () =>
        {
            firstSeconds = Wait.Time(() => consumer.ReadUntil(1));
            consumer.ReadUntil(records);
            return records;
        });
        return
        [
            (Metric.FirstRecord, firstSeconds * 1000),
            (Metric.Bandwidth, usage.RecordsPerSecond * usage.ValueBytes / 1e6),
            (Metric.ReadCpu, usage.CpuSecondsPerGb),
        ];
    }

    private static (Metric, double)[] ReadConcurrently(Contender contender)
    {
        var share = EmptyCaches(contender) / Readers / TieredTopics.Shape.RecordsPerBatch * TieredTopics.Shape.RecordsPerBatch;
        var idleMiB = contender.Broker.Process.ResidentMiB();
        var seconds = Wait.Time(() => Loads.RunAll(Readers, number =>
            {
                using var consumer = new Consumer(contender.Port, History);
                consumer.Seek(number * share);
                consumer.ReadUntil(share);
                return consumer.Records;
            }));
        return
        [
            (Metric.AddedMemory, contender.Broker.Process.PeakResidentMiB() - idleMiB),
            (Metric.SharedBandwidth, share * Readers * TieredTopics.Shape.ValueBytes / 1e6 / seconds),
        ];
    }

    public static (Metric, double)[] DisturbLiveConsumer(Contender contender)
    {
        var records = EmptyCaches(contender);
        var quietMs = MeasureLive(contender, localBytes: null);
        var reading = Loads.Start(() =>
        {
            Linux.LowerThreadPriority();
            using var consumer = new Consumer(contender.Port, History);
            for (var startNs = Linux.NowNs; consumer.Records < Math.Min(records, HistoryRecordsPerSecond * contender.Seconds); )
            {
                Linux.SleepUntil(startNs + (consumer.Records * 1_000_000_000 / HistoryRecordsPerSecond));
                consumer.ReadUntil(consumer.Records + 1);
            }

            return consumer.Records;
        });
        var disturbedMs = MeasureLive(contender, localBytes: 0);
        return reading.Wait(TimeSpan.FromSeconds(1))
            ? [(Metric.P99, quietMs), (Metric.DisturbedP99, disturbedMs), (Metric.Slowdown, disturbedMs / quietMs)]
            : throw new InvalidOperationException("the consumer of history has not kept its rate");
    }

    private static double MeasureLive(Contender contender, long? localBytes)
    {
        var topic = TieredTopics.Create(contender, new($"live-{Guid.NewGuid():N}-", 1, 1), segmentBytes: 32 << 20, localBytes);
        var (_, latenciesMs) = Loads.Stream(
            contender.Broker,
            topic,
            TieredTopics.Shape.ValueBytes,
            LiveRecordsPerSecond,
            (long)Math.Ceiling(LiveRecordsPerSecond * contender.Seconds)
        );

        // The topic is new, so any finished upload has run during the measurement.
        var needsUpload = localBytes is not null && contender is { IsWarmingUp: false, Seconds: >= MinVerifiedSeconds };
        if (needsUpload && !TieredTopics.HasUploaded(contender, topic))
        {
            throw new InvalidOperationException("no upload has finished while the latency was measured. Raise --seconds");
        }

        topic.Delete(contender.Broker);
        return Loads.GetQuantile(latenciesMs, 0.99);
    }
}
