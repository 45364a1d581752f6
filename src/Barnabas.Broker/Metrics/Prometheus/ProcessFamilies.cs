using System.Globalization;
using System.IO.Enumeration;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>What the system knows of this process, under the names that all programs use. Stateless.</summary>
internal static class ProcessFamilies
{
    private const string Files = "/proc/self/fd", Io = "/proc/self/io";

    /// <summary>Writes them; some exist on Linux only.</summary>
    public static void Write(PrometheusText text)
    {
        Add(text, "process_cpu_seconds_total", MetricKind.Counter, Environment.CpuUsage.TotalTime.TotalSeconds, "Processor time used");
        Add(text, "process_resident_memory_bytes", MetricKind.Gauge, Environment.WorkingSet, "Memory in use");
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // Counted without a name for each: there may be very many.
        var open = new FileSystemEnumerable<bool>(Files, static (ref FileSystemEntry _) => true).Count();
        Add(text, "process_open_fds", MetricKind.Gauge, open, "Files and connections that are open");
        Add(text, "process_max_fds", MetricKind.Gauge, Platform.Disk.FileReserve.Limit, "Files and connections that may be open");
        foreach (var (name, bytes) in DiskBytes())
        {
            Add(text, $"kafka_server_kafkaserver_linux_disk_{name}", MetricKind.Gauge, bytes, "Bytes that went between disks and this process");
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
        catch (Exception hidden) when (hidden is IOException or UnauthorizedAccessException)
        {
            // Some containers do not show it.
        }

        return found;
    }

    private static void Add(PrometheusText text, string name, MetricKind kind, double value, string help)
    {
        text.Begin(name, kind, help);
        text.Add(MetricLabels.None, value);
    }
}
