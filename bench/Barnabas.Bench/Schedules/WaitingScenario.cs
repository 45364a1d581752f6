namespace Barnabas.Bench.Schedules;

/// <summary>Measures the memory of many waiting records, and the time from a restart to the first release. Stateless.</summary>
internal static class WaitingScenario
{
    private const int Records = 10_000_000,
        Probes = 3,
        ProbeDelayMs = 3_000;
    private const long HourMs = 3_600_000,
        MaxDelayMs = 30 * 24 * HourMs;

    public static void Run(ScheduleRun run)
    {
        run.StartWithSchedule();
        var (count, random, startMs) = (run.Scale(Records), new Random(1), (long)ScheduleRun.NowMs);
        using (var writer = new NumberedWriter(run.Broker.Port, ScheduleRun.Schedule, run.Partitions))
        {
            for (var number = 0; number < count; number++)
            {
                writer.Add(Probes + number, startMs + random.NextInt64(HourMs, MaxDelayMs));
            }

            writer.Flush();
        }

        var storedSeconds = (ScheduleRun.NowMs - startMs) / 1000;

        // The release of a probe shows that the index covers the whole log.
        SendProbe(run, 0, delayMs: 0);
        WaitForProbe(run, 0, startMs);
        Console.WriteLine($"waiting: {count:N0} records stored in {storedSeconds:F1} s; peak {run.Broker.PeakResidentMiB()} MiB");

        // The kill comes first, because recovery has the most work while the log has not been flushed.
        Restart(run, 1, "kill -9", run.Kill);
        Restart(run, 2, "a clean shutdown", run.Broker.Stop);
    }

    // The probe becomes due while the broker is down. It is at the end of the log, so the broker finds it last.
    private static void Restart(ScheduleRun run, int probe, string cause, Action stop)
    {
        var dueMs = SendProbe(run, probe, ProbeDelayMs);
        stop();
        run.Kill();
        ScheduleRun.SleepUntil(dueMs);
        var startMs = ScheduleRun.NowMs;
        run.Start();
        var seconds = (WaitForProbe(run, probe, (long)startMs) - startMs) / 1000;
        Console.WriteLine($"waiting: restart after {cause}: first release after {seconds:F2} s; peak {run.Broker.PeakResidentMiB()} MiB");
    }

    private static long SendProbe(ScheduleRun run, int probe, int delayMs)
    {
        using var writer = new NumberedWriter(run.Broker.Port, ScheduleRun.Schedule, run.Partitions);
        var dueMs = (long)ScheduleRun.NowMs + delayMs;
        writer.Add(probe, dueMs);
        writer.Flush();
        return dueMs;
    }

    private static double WaitForProbe(ScheduleRun run, int probe, long notBeforeMs)
    {
        using var reader = new NumberedReader(run.Broker.Port, ScheduleRun.Target, run.Partitions, Probes);
        reader.ReadUntil(probe + 1);
        return reader.TimestampMs >= notBeforeMs
            ? reader.ArrivedMs
            : throw new InvalidOperationException("the probe was released before the broker stopped; run the benchmark on an idle machine");
    }
}
