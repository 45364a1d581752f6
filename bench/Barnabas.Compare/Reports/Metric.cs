using Barnabas.Compare.Workloads.Outages.Calculations;

namespace Barnabas.Compare.Reports;

/// <summary>A quantity that workloads measure. Immutable.</summary>
/// <param name="Key">The name in the results file.</param>
/// <param name="Title">The name in tables.</param>
/// <param name="Unit">The text after a value, including any space.</param>
/// <param name="IsHigherBetter">Whether a higher value is better, or null if neither direction is.</param>
internal sealed record Metric(string Key, string Title, string Unit, bool? IsHigherBetter = false)
{
    public static readonly Metric Cpu = new("cpu_s_per_gb", "CPU time per GB", " s") { IsCpuCost = true };
    public static readonly Metric Cores = new("cpu_percent", "CPU use, in percent of one core", "%") { IsCpuCost = true };
    public static readonly Metric TotalCpu = new("total_cpu_s_per_gb", "CPU time per GB, with both brokers", " s");
    public static readonly Metric CpuEach = new("cpu_us", "CPU time per operation", " µs") { IsCpuCost = true };
    public static readonly Metric CpuPerRow = new("cpu_us_per_row", "CPU time per row", " µs") { IsCpuCost = true };
    public static readonly Metric CpuTime = new("cpu_s", "CPU time", " s") { IsCpuCost = true };
    public static readonly Metric OperationRate = new("operations_per_s", "Operations per second", "", IsHigherBetter: true);
    public static readonly Metric Rate = new("records_per_s", "Records per second", "", IsHigherBetter: true);
    public static readonly Metric Delivered = new("delivered_per_s", "Records delivered per second", "", IsHigherBetter: null);
    public static readonly Metric P50 = new("p50_ms", "p50 latency", " ms");
    public static readonly Metric P99 = new("p99_ms", "p99 latency", " ms");
    public static readonly Metric MaxLatency = new("max_ms", "Highest latency", " ms");
    public static readonly Metric P99Before = new("p99_before_ms", "Produce p99 before", " ms");
    public static readonly Metric P99Meanwhile = new("p99_meanwhile_ms", "Produce p99 meanwhile", " ms");
    public static readonly Metric DisturbedP99 = new("catch_up_p99_ms", "p99 during the catch-up", " ms");
    public static readonly Metric Slowdown = new("p99_factor", "p99 relative to before", "×");
    public static readonly Metric DownloadFactor = new("download_factor", "Downloaded relative to delivered", "×");
    public static readonly Metric Cached = new("cached_percent", "Share left in the page cache", "%");
    public static readonly Metric Start = new("start_ms", "Time to the first response", " ms");
    public static readonly Metric Creation = new("partitions_per_s", "Partitions created per second", "", IsHigherBetter: true);
    public static readonly Metric RelativeRate = new("rate_factor", "Rate relative to before", "×", IsHigherBetter: true);
    public static readonly Metric Sweep = new("write_all_s", "Write to all partitions, no fault", " s");
    public static readonly Metric AfterKill = new("kill_s", "Write to all after a broker's kill", " s");
    public static readonly Metric AfterControllerKill = new("controller_kill_s", "Write to all after the controller's kill", " s");
    public static readonly Metric DuringShutdown = new("shutdown_write_s", "Slowest write to all during a shutdown", " s");
    public static readonly Metric AfterHang = new("hang_s", "Write to all after a broker hangs", " s");
    public static readonly Metric IsrAfterKill = new("kill_isr_s", "Restart to full ISR after a kill", " s");
    public static readonly Metric IsrAfterShutdown = new("shutdown_isr_s", "Restart to full ISR after a shutdown", " s");
    public static readonly Metric ReadCpu = new("read_cpu_s_per_gb", "CPU time per GB read", " s");
    public static readonly Metric ReadRate = new("read_records_per_s", "Records read per second", "", IsHigherBetter: true);
    public static readonly Metric Bandwidth = new("mb_per_s", "Throughput", " MB/s", IsHigherBetter: true);
    public static readonly Metric FirstRecord = new("first_record_ms", "Time to the first record", " ms");
    public static readonly Metric SharedBandwidth = new("shared_mb_per_s", "Throughput of 100 consumers", " MB/s", IsHigherBetter: true);
    public static readonly Metric AddedMemory = new("added_mib", "Peak memory added by 100 consumers", " MiB");
    public static readonly Metric TieredIsr = new("tiered_isr_s", "Time to the ISR with tiering", " s");
    public static readonly Metric PlainIsr = new("plain_isr_s", "Time to the ISR without tiering", " s");
    public static readonly Metric IdealShare = new("ideal_percent", "Share of the ideal rate", "%", IsHigherBetter: true);
    public static readonly Metric Speedup = new("speedup_factor", "Speedup", "×", IsHigherBetter: true);
    public static readonly Metric Duration = new("duration_s", "Time to complete", " s");
    public static readonly Metric Join = new("join_s", "Convergence after all join", " s");
    public static readonly Metric Leave = new("leave_s", "Convergence after 10% leave", " s");
    public static readonly Metric Rejoin = new("rejoin_s", "Convergence after they rejoin", " s");
    public static readonly Metric SizeBefore = new("size_before_mib", "Size after the last commit", " MiB");
    public static readonly Metric SizeAfter = new("size_after_mib", "Size after compaction", " MiB");
    public static readonly Metric ReleaseAfterKill = new("kill_release_s", "First release after a kill", " s");
    public static readonly Metric ReleaseAfterStop = new("stop_release_s", "First release after a shutdown", " s");
    public static readonly Metric OpenConnections = new("open_connections", "Connections still open", "", IsHigherBetter: null);
    public static readonly Metric QuotaUse = new("quota_percent", "Rate, in percent of the quota", "%", IsHigherBetter: null);
    public static readonly Metric MainPage = new("main_page_ms", "Slowest of overview, topics and groups", " ms");
    public static readonly Metric OtherPage = new("other_page_ms", "Slowest other list", " ms");
    public static readonly Metric Lookups = new("lookups_per_s", "Lookups by ID per second", "", IsHigherBetter: true);
    public static readonly Metric SocketLookups = new("socket_lookups_per_s", "The same with plain sockets", "", IsHigherBetter: true);
    public static readonly Metric RegistryReady = new("registry_ready_s", "First lookup after a restart", " s");
    public static readonly Metric RegistryMemory = new("registry_mib", "Memory added by the registry", " MiB");
    public static readonly Metric IdCost = new("id_cpu_percent", "CPU time added by validating IDs", "%");
    public static readonly Metric PayloadRate = new(
        "payload_mb_per_s",
        "Written per core with validated payloads",
        " MB/s",
        IsHigherBetter: true
    );
    public static readonly Metric TextSearch = new("text_mb_per_s", "Search for text", " MB/s", IsHigherBetter: true);
    public static readonly Metric FieldSearch = new("field_mb_per_s", "Search for a JSON field", " MB/s", IsHigherBetter: true);
    public static readonly Metric Exit = new("exit_ms", "Time from start to exit", " ms");
    public static readonly Metric PauseShare = new("gc_percent", "Collection pauses, relative to CPU time", "%");
    public static readonly Metric LongestPause = new("gc_max_ms", "Longest sampled collection pause", " ms");
    public static readonly Metric PeakMemory = new("peak_mib", "Peak resident memory", " MiB");
    public static readonly Metric Memory = new("resident_mib", "Resident memory", " MiB");
    public static readonly Metric PrivateMemory = new("private_mib", "Private memory", " MiB");
    public static readonly Metric Stop = new("stop_s", "Clean shutdown", " s");
    public static readonly Metric Restart = new("restart_s", "Restart until all are served", " s");
    public static readonly Metric LibrdkafkaWrites = new("librdkafka_write_s", "No writes, librdkafka", " s");
    public static readonly Metric LibrdkafkaReads = new("librdkafka_read_s", "No reads, librdkafka", " s");
    public static readonly Metric JavaWrites = new("java_write_s", "No writes, Java client", " s");
    public static readonly Metric JavaReads = new("java_read_s", "No reads, Java client", " s");
    public static readonly Metric DotNetWrites = new("dotnet_write_s", "No writes, Barnabas's client", " s");
    public static readonly Metric DotNetReads = new("dotnet_read_s", "No reads, Barnabas's client", " s");
    public static readonly Metric LateP90 = new("late_p90_ms", "Produce p90 after the first 30 s", " ms");
    public static readonly Metric Unreadable = new("unreadable_s", "No complete replay", " s");
    public static readonly Metric NewClients = new("new_client_s", "No service for new clients", " s");
    public static readonly Metric Repair = new("repair_s", "Time until the replica is intact", " s");
    public static readonly Metric Rewritten = new("rewritten_mib", "Segments rewritten by the repair", " MiB", IsHigherBetter: null);
    public static readonly Metric Recovery = new("recovery_s", "No service after the fault's end", " s");
    public static readonly Metric Attempts = new("attempts", "Attempts of the flood", "", IsHigherBetter: null);
    public static readonly Metric Accepted = new("accepted", "Accepted attempts", "", IsHigherBetter: null);
    public static readonly Metric Observed = new("observed_s", "Observed for", " s", IsHigherBetter: null);
    public static readonly Metric FailedSends = new("failed_sends", "Failed sends", "");
    public static readonly Metric Lost = new("lost_records", "Lost, unreadable or altered records", "");
    public static readonly Metric Duplicates = new("duplicates", "Records stored twice", "");
    public static readonly Metric DamagedReplicas = new("damaged_replicas", "Replicas that stay damaged", "");
    public static readonly Metric Exits = new("exits", "Exits of nodes", "");
    public static readonly Metric Diagnosed = new("diagnosed", "Doctor names the node", "", IsHigherBetter: true);
    public static readonly Metric FailedRequests = new("failed_requests", "Failed requests of the bulk load", "");
    public static readonly Metric Demotions = new("demotions", "Demotions", "");
    public static readonly Metric LeaderChanges = new("leader_changes", "Leader changes", "");
    public static readonly Metric IsrShrinks = new("isr_shrinks", "ISR shrinks", "");
    public static readonly Metric Elections = new("elections", "Controller elections", "");
    public static readonly Metric Stalls = new("stalls", "Stalls", "", IsHigherBetter: null);
    public static readonly Metric LongestStall = new("max_stall_s", "Longest stall", " s", IsHigherBetter: null);
    public static readonly Metric CoreUse = new("cores_busy_percent", "Utilization of all cores", "%", IsHigherBetter: null);
    public static readonly Metric DiskUse = new("disk_busy_percent", "Utilization of the least busy disk", "%", IsHigherBetter: null);
    public static readonly Metric ProduceUnscrubbed = new("produce_off_p99_ms", "Produce p99, scrubber off", " ms");
    public static readonly Metric ProduceScrubbed = new("produce_on_p99_ms", "Produce p99, scrubber on", " ms");
    public static readonly Metric ProduceScrubFactor = new("produce_on_factor", "Produce p99, on relative to off", "×");
    public static readonly Metric DeliveryUnscrubbed = new("off_p99_ms", "End-to-end p99, scrubber off", " ms");
    public static readonly Metric DeliveryScrubbed = new("on_p99_ms", "End-to-end p99, scrubber on", " ms");
    public static readonly Metric DeliveryScrubFactor = new("on_factor", "End-to-end p99, on relative to off", "×");
    public static readonly Metric ScrubRate = new("scrub_mib_per_s", "Rate of the slowest scrubber", " MiB/s", IsHigherBetter: null);

    /// <summary>All metrics, in the order of their declarations, in which tables list them.</summary>
    public static Metric[] All { get; } =
    [.. typeof(Metric).GetFields().OrderBy(each => each.MetadataToken).Select(each => (Metric)each.GetValue(null)!)];

    /// <summary>Whether the value is CPU time for a fixed amount of work, which falls while a JVM warms up.</summary>
    public bool IsCpuCost { get; private init; }

    /// <summary>The companion whose value is 1 if the observation ended before this metric's period did. No table lists it.</summary>
    internal Metric Unfinished => this with { Key = $"{Key}_unfinished" };

    /// <summary>Formats a number with three significant digits, and at most two decimals.</summary>
    public static string FormatNumber(double value)
    {
        var step = Math.Pow(10, Math.Max(-2, Math.Floor(Math.Log10(Math.Max(value, 0.01))) - 2));
        return (Math.Round(value / step) * step).ToString("#,0.##", provider: null);
    }

    /// <summary>Returns the values that a results file stores for a period.</summary>
    public (Metric, double)[] ToValues(Period period) =>
        period.IsUnfinished ? [(this, period.Seconds), (Unfinished, 1)] : [(this, period.Seconds)];

    /// <summary>Formats the median with the unit.</summary>
    public string Format(Samples samples) => $"{(samples.IsLowerBound ? "over " : "")}{FormatNumber(samples.Median)}{Unit}";

    /// <summary>Formats the median, followed by the range if the samples differ.</summary>
    public string FormatWithRange(Samples samples) =>
        (FormatNumber(samples.Min), FormatNumber(samples.Max)) is var (min, max) && min != max
            ? $"{Format(samples)} ({min}–{max})"
            : Format(samples);

    /// <summary>Formats how many times better the first median is than the second.</summary>
    public string FormatRatio(Samples ours, Samples other) => GetRatio(ours, other) is { } ratio ? FormatNumber(ratio) : "";

    /// <summary>
    /// Returns how many times better the first median is than the second. It is null if neither direction is better, if a median is 0, or
    /// if one is only a lower bound.
    /// </summary>
    public double? GetRatio(Samples ours, Samples other) =>
        IsHigherBetter is null || ours.Median == 0 || other.Median == 0 || ours.IsLowerBound || other.IsLowerBound ? null
        : IsHigherBetter.Value ? ours.Median / other.Median
        : other.Median / ours.Median;
}

/// <summary>The values of one metric from all rounds. There is at least one. Immutable.</summary>
internal sealed class Samples(IEnumerable<double> values)
{
    private readonly double[] _sorted = [.. values.Order()];

    /// <summary>Whether the observation of some round ended early, so that the true value is higher.</summary>
    public bool IsLowerBound { get; init; }

    public double Min => _sorted[0];

    public double Max => _sorted[^1];

    public double Median => (_sorted[(_sorted.Length - 1) / 2] + _sorted[_sorted.Length / 2]) / 2;
}
