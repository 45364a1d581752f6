using System.Diagnostics;

namespace Barnabas.Bench.Schedules;

/// <summary>Compares the write and read throughput of one partition, which gives a total order, with that of six. Stateless.</summary>
internal static class PartitionScenario
{
    private const int TopicBytes = 1_000_000_000,
        Writers = 2;

    public static void Run(ScheduleRun run)
    {
        Console.WriteLine("| Value bytes | Partitions | Written/s | Read/s | Broker CPU s/GB, write | Broker CPU s/GB, read |");
        Console.WriteLine("|---|---|---|---|---|---|");
        foreach (var valueBytes in (int[])[100, 1000])
        {
            foreach (var partitions in (int[])[1, 6])
            {
                // The first pass compiles this program's code, and makes the kernel allocate the memory that the page cache then reuses.
                Measure(run, valueBytes, partitions);
                Console.WriteLine(Measure(run, valueBytes, partitions));
            }
        }
    }

    private static string Measure(ScheduleRun run, int valueBytes, int partitions)
    {
        run.Start();
        var (port, count) = (run.Broker.Port, run.Scale(TopicBytes / valueBytes));
        using (var client = new LoadClient(port))
        {
            client.CreateTopic(ScheduleRun.Target, partitions);
        }

        var write = Time(() =>
            Task.WhenAll(
                    Enumerable
                        .Range(0, Writers)
                        .Select(first =>
                            Task.Run(() =>
                            {
                                using var writer = new NumberedWriter(port, ScheduleRun.Target, partitions, valueBytes);
                                for (var number = first; number < count; number += Writers)
                                {
                                    writer.Add(number);
                                }

                                writer.Flush();
                            })
                        )
                )
                .GetAwaiter()
                .GetResult()
        );
        using var reader = new NumberedReader(port, ScheduleRun.Target, partitions, count);
        var read = Time(() => reader.ReadUntil(count));
        run.Reset();
        return $"| {valueBytes:N0} | {partitions} | {write.PerSecond:N0} | {read.PerSecond:N0} | {write.Cpu:F2} | {read.Cpu:F2} |";

        (double PerSecond, double Cpu) Time(Action work)
        {
            var (cpu, watch) = (run.Broker.CpuSeconds(), Stopwatch.StartNew());
            work();
            return (count / watch.Elapsed.TotalSeconds, (run.Broker.CpuSeconds() - cpu) * 1e9 / count / valueBytes);
        }
    }
}
