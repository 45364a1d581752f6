namespace Barnabas.Compare.Workloads.Schedules;

/// <summary>Measures how long the release of many records takes if they are due together. Stateless.</summary>
internal static class BurstScenario
{
    private const int Records = 1_000_000;

    // The records must be stored before they are due. These values leave time for a broker that stores only 100,000 records a second.
    private const int LoadMs = 3_000,
        LoadedPerMs = 100;

    /// <summary>Runs the scenario with due times that are random within <paramref name="spreadMs"/> milliseconds.</summary>
    public static (Metric, double)[] Run(Contender contender, int spreadMs)
    {
        ScheduleRun.CreateTopics(contender.Port);
        var (count, random, startMs) = (contender.Scaled(Records), new Random(1), ScheduleRun.NowMs);
        var dueMs = (long)startMs + LoadMs + (count / LoadedPerMs);
        using (var writer = new NumberedWriter(contender.Port, ScheduleRun.Schedule, ScheduleRun.Partitions))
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

        using var reader = new NumberedReader(contender.Port, ScheduleRun.Target, ScheduleRun.Partitions, count);
        var cpu = contender.CpuSeconds();
        reader.ReadUntil(count);
        return
        [
            (Metric.Duration, (reader.ArrivedMs - dueMs) / 1000),
            (Metric.CpuTime, contender.CpuSeconds() - cpu),
            (Metric.PeakMemory, contender.Broker.Process.PeakResidentMiB()),
        ];
    }
}
