using System.Globalization;
using System.IO.Enumeration;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The standard process metrics. Stateless.</summary>
internal static class ProcessFamilies
{
    private const string Files = "/proc/self/fd",
        Io = "/proc/self/io";

    /// <summary>Writes the metrics. Some exist only on Linux.</summary>
    public static void Write(PrometheusText text)
    {
        Add(
            text,
            "process_cpu_seconds_total",
            MetricKind.Counter,
            Environment.CpuUsage.TotalTime.TotalSeconds,
            "CPU time used, in seconds"
        );
        Add(text, "process_resident_memory_bytes", MetricKind.Gauge, Environment.WorkingSet, "Resident memory, in bytes");
        Add(
            text,
            "barnabas_gc_pause_seconds_total",
            MetricKind.Counter,
            GC.GetTotalPauseDuration().TotalSeconds,
            "Time for which garbage collections have stopped the process"
        );
        Add(
            text,
            "barnabas_gc_pause_max_seconds",
            MetricKind.Gauge,
            Platform.GcPauses.Sample().TotalSeconds,
            "Longest sampled garbage collection pause since the process started"
        );
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // Count the entries without allocating their names, because there may be very many.
        var open = new FileSystemEnumerable<bool>(Files, static (ref FileSystemEntry _) => true).Count();
        Add(text, "process_open_fds", MetricKind.Gauge, open, "Number of open file descriptors");
        Add(text, "process_max_fds", MetricKind.Gauge, Platform.Disk.DescriptorReserve.Limit, "Maximum number of open file descriptors");
        foreach (var (name, bytes) in DiskBytes())
        {
            Add(
                text,
                $"kafka_server_kafkaserver_linux_disk_{name}",
                MetricKind.Gauge,
                bytes,
                "Bytes transferred between this process and storage"
            );
        }
    }

    private static List<(string Name, long Bytes)> DiskBytes()
    {
        var found = new List<(string Name, long Bytes)>();
        try
        {
            foreach (var line in File.ReadLines(Io))
            {
                if (line.Split(": ") is [("read_bytes" or "write_bytes") and var name, var bytes])
                {
                    found.Add((name, long.Parse(bytes, CultureInfo.InvariantCulture)));
                }
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Some containers hide this file.
        }

        return found;
    }

    private static void Add(PrometheusText text, string name, MetricKind kind, double value, string help)
    {
        text.Begin(name, kind, help);
        text.Add(MetricLabels.None, value);
    }
}
