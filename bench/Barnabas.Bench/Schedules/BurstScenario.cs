namespace Barnabas.Bench.Schedules;

/// <summary>Measures how long the release of many records takes if they are due together. Stateless.</summary>
internal static class BurstScenario
{
    private const int Records = 1_000_000;

    // The records must be stored before they are due. These values leave time for a broker that stores only 100,000 records a second.
    private const int LoadMs = 3_000,
        LoadedPerMs = 100;

    /// <summary>Runs the scenario with due times that are random within <paramref name="spreadMs"/> milliseconds.</summary>
    public static void Run(ScheduleRun run, int spreadMs)
    {
        run.StartWithSchedule();
        var (count, random, startMs) = (run.Scale(Records), new Random(1), ScheduleRun.NowMs);
        var dueMs = (long)startMs + LoadMs + (count / LoadedPerMs);
        using (var writer = new NumberedWriter(run.Broker.Port, ScheduleRun.Schedule, run.Partitions))
        {
            for (var number = 0; number < count; number++)
            {
                writer.Add(number, dueMs + random.Next(spreadMs));
            }

            writer.Flush();
        }

        var storedMs = ScheduleRun.NowMs;
        if (storedMs >= dueMs)
        {
            throw new InvalidOperationException("the records were due before all were stored; run the benchmark on an idle machine");
        }

        using var reader = new NumberedReader(run.Broker.Port, ScheduleRun.Target, run.Partitions, count);
        var cpu = run.Broker.CpuSeconds();
        reader.ReadUntil(1);
        var firstMs = reader.ArrivedMs - dueMs;
        reader.ReadUntil(count);
        Console.WriteLine(
            $"{(spreadMs == 1 ? "burst" : "spread")}: {count:N0} records due within {spreadMs:N0} ms: the first after {firstMs:F0} ms, "
                + $"all after {(reader.ArrivedMs - dueMs) / 1000:F2} s; broker CPU {run.Broker.CpuSeconds() - cpu:F2} s; "
                + $"peak {run.Broker.PeakResidentMiB()} MiB; stored in {(storedMs - startMs) / 1000:F2} s"
        );
    }
}
