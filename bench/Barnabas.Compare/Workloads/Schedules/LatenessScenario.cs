namespace Barnabas.Compare.Workloads.Schedules;

/// <summary>Measures the time from a record's due time to its arrival at a consumer, under a steady load. Stateless.</summary>
internal static class LatenessScenario
{
    private const int PerSecond = 5_000,
        BatchIntervalMs = 5,
        PerBatch = PerSecond * BatchIntervalMs / 1000;

    // The delays are random between 1 and 2 s, so the release rate is lower in the first and in the last second. Neither is measured.
    private const int MinDelayMs = 1_000,
        MaxDelayMs = 2_000,
        WarmUpRecords = 3 * PerSecond,
        CoolDownRecords = PerSecond;

    public static (Metric, double)[] Run(Contender contender)
    {
        ScheduleRun.CreateTopics(contender.Port);
        var measured = (int)(contender.Seconds * PerSecond);
        var total = WarmUpRecords + measured + CoolDownRecords;
        using var reader = new NumberedReader(contender.Port, ScheduleRun.Target, ScheduleRun.Partitions, total)
        {
            LatenessMs = new double[total],
        };
        var reading = Task.Factory.StartNew(() => reader.ReadUntil(total), TaskCreationOptions.LongRunning);
        using var writer = new NumberedWriter(contender.Port, ScheduleRun.Schedule, ScheduleRun.Partitions);
        var (random, startMs, cpu) = (new Random(1), ScheduleRun.NowMs, contender.CpuSeconds());
        for (var number = 0; number < total; )
        {
            // Due times follow the plan instead of the clock, so a stall of the producer counts as lateness.
            var plannedMs = startMs + (number * 1000.0 / PerSecond);
            ScheduleRun.SleepUntil(plannedMs);
            for (var end = Math.Min(total, number + PerBatch); number < end; number++)
            {
                writer.Add(number, (long)plannedMs + random.Next(MinDelayMs, MaxDelayMs));
            }

            writer.Flush();
        }

        reading.GetAwaiter().GetResult();
        var cores = (contender.CpuSeconds() - cpu) * PerSecond / total;
        var latenessMs = reader.LatenessMs[WarmUpRecords..^CoolDownRecords];
        return [(Metric.Cores, 100 * cores), .. Loads.GetLatencies(latenessMs), (Metric.MaxLatency, latenessMs.Max())];
    }
}
