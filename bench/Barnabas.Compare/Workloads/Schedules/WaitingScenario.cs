namespace Barnabas.Compare.Workloads.Schedules;

/// <summary>Measures the memory of many waiting records, and the time from a restart to the first release. Stateless.</summary>
internal static class WaitingScenario
{
    private const int Records = 10_000_000,
        Probes = 3,
        ProbeDelayMs = 3_000;
    private const long HourMs = 3_600_000,
        MaxDelayMs = 30 * 24 * HourMs;

    public static (Metric, double)[] Run(Contender contender)
    {
        ScheduleRun.CreateTopics(contender.Port);
        var (count, random, startMs) = (contender.Scaled(Records), new Random(1), (long)ScheduleRun.NowMs);
        using (var writer = new NumberedWriter(contender.Port, ScheduleRun.Schedule, ScheduleRun.Partitions))
        {
            for (var number = 0; number < count; number++)
            {
                writer.Add(Probes + number, startMs + random.NextInt64(HourMs, MaxDelayMs));
            }

            writer.Flush();
        }

        // The release of a probe shows that the index covers the whole log.
        SendProbe(contender, 0, delayMs: 0);
        WaitForProbe(contender, 0, startMs);
        var peakMiB = contender.Broker.Process.PeakResidentMiB();

        // The kill comes first, because recovery has the most work while the log has not been flushed.
        var killed = Restart(contender, 1, () => contender.Broker.Process.Kill());
        var stopped = Restart(contender, 2, contender.Broker.Process.StopCleanly);
        return
        [
            (Metric.ReleaseAfterKill, killed.Seconds),
            (Metric.ReleaseAfterStop, stopped.Seconds),
            (Metric.PeakMemory, Math.Max(peakMiB, Math.Max(killed.PeakMiB, stopped.PeakMiB))),
        ];
    }

    // The probe becomes due while the broker is down. It is at the end of the log, so the broker finds it last.
    private static (double Seconds, double PeakMiB) Restart(Contender contender, int probe, Action stop)
    {
        var dueMs = SendProbe(contender, probe, ProbeDelayMs);
        stop();
        ScheduleRun.SleepUntil(dueMs);
        var startMs = ScheduleRun.NowMs;
        contender.Broker.Start();
        var seconds = (WaitForProbe(contender, probe, (long)startMs) - startMs) / 1000;
        return (seconds, contender.Broker.Process.PeakResidentMiB());
    }

    private static long SendProbe(Contender contender, int probe, int delayMs)
    {
        using var writer = new NumberedWriter(contender.Port, ScheduleRun.Schedule, ScheduleRun.Partitions);
        var dueMs = (long)ScheduleRun.NowMs + delayMs;
        writer.Add(probe, dueMs);
        writer.Flush();
        return dueMs;
    }

    private static double WaitForProbe(Contender contender, int probe, long notBeforeMs)
    {
        using var reader = new NumberedReader(contender.Port, ScheduleRun.Target, ScheduleRun.Partitions, Probes);
        reader.ReadUntil(probe + 1);
        return reader.TimestampMs >= notBeforeMs
            ? reader.ArrivedMs
            : throw new InvalidOperationException("the probe was released before the broker stopped; run the benchmark on an idle machine");
    }
}
