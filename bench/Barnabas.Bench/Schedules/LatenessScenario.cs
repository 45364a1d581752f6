namespace Barnabas.Bench.Schedules;

/// <summary>Measures the time from a record's due time to its arrival at a consumer, under a steady load. Stateless.</summary>
internal static class LatenessScenario
{
    private const int PerSecond = 5_000,
        Seconds = 30,
        BatchIntervalMs = 5,
        PerBatch = PerSecond * BatchIntervalMs / 1000;

    // The delays are random between 1 and 2 s, so the release rate is lower in the first and in the last second. Neither is measured.
    private const int MinDelayMs = 1_000,
        MaxDelayMs = 2_000,
        WarmUpRecords = 3 * PerSecond,
        CoolDownRecords = PerSecond;

    public static void Run(ScheduleRun run)
    {
        run.StartWithSchedule();
        var measured = run.Scale(Seconds * PerSecond);
        var total = WarmUpRecords + measured + CoolDownRecords;
        using var reader = new NumberedReader(run.Broker.Port, ScheduleRun.Target, run.Partitions, total)
        {
            LatenessMs = new double[total],
        };
        var reading = Task.Factory.StartNew(() => reader.ReadUntil(total), TaskCreationOptions.LongRunning);
        using var writer = new NumberedWriter(run.Broker.Port, ScheduleRun.Schedule, run.Partitions);
        var (random, startMs, cpu) = (new Random(1), ScheduleRun.NowMs, run.Broker.CpuSeconds());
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
        var cores = (run.Broker.CpuSeconds() - cpu) * PerSecond / total;
        var sorted = reader.LatenessMs[WarmUpRecords..^CoolDownRecords].Order().ToArray();
        double Percentile(double share) => sorted[(int)((sorted.Length - 1) * share)];
        Console.WriteLine(
            $"lateness: {measured:N0} records at {PerSecond:N0}/s: p50 {Percentile(0.5):F1} ms, p99 {Percentile(0.99):F1} ms, "
                + $"max {sorted[^1]:F1} ms; broker CPU {cores:F2} cores"
        );
    }
}
