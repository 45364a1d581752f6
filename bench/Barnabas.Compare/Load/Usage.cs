namespace Barnabas.Compare.Load;

/// <summary>The records that a load transferred, the time that it took, and the CPU time of the measured processes meanwhile.</summary>
internal readonly record struct Usage(long Records, int ValueBytes, double Seconds, double CpuSeconds)
{
    public double RecordsPerSecond => Records / Seconds;

    /// <summary>The CPU seconds per gigabyte of uncompressed values.</summary>
    public double CpuSecondsPerGb => CpuSeconds / (Records * ValueBytes / 1e9);

    /// <summary>The CPU time in percent of one core.</summary>
    public double CpuPercent => 100 * CpuSeconds / Seconds;

    /// <summary>The CPU time per record or operation.</summary>
    public double CpuMicrosecondsEach => CpuSeconds * 1e6 / Records;

    /// <summary>The measurements of an unthrottled load that counts operations instead of records.</summary>
    public (Metric, double)[] Operations => [(Metric.CpuEach, CpuMicrosecondsEach), (Metric.OperationRate, RecordsPerSecond)];

    /// <summary>The measurements of an unthrottled load.</summary>
    public (Metric, double)[] Throughput => [(Metric.Cpu, CpuSecondsPerGb), (Metric.Rate, RecordsPerSecond)];

    /// <summary>Measures a load, which returns its number of records, with a CPU clock.</summary>
    public static Usage Measure(Func<double> getCpuSeconds, int valueBytes, Func<long> load)
    {
        var (cpuSeconds, startNs) = (getCpuSeconds(), Linux.NowNs);
        var usage = new Usage(load(), valueBytes, (Linux.NowNs - startNs) / 1e9, getCpuSeconds() - cpuSeconds);
        ChildProcess.RequireServers();
        return usage;
    }

    /// <summary>Adds up passes until their measured time reaches a duration. Each pass receives the remaining seconds.</summary>
    public static Usage Repeat(double seconds, Func<double, Usage> pass)
    {
        Usage total = default;
        while (total.Seconds < seconds)
        {
            var next = pass(seconds - total.Seconds);
            total = new(total.Records + next.Records, next.ValueBytes, total.Seconds + next.Seconds, total.CpuSeconds + next.CpuSeconds);
        }

        return total;
    }
}
