using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>The raw results of one workload, and the conditions of the run. Owned by the main thread.</summary>
internal sealed class WorkloadResult
{
    public required string Machine { get; init; }

    /// <summary>The measured build, or null if it was not recorded.</summary>
    public BarnabasBuild? Barnabas { get; init; }

    /// <summary>Kafka's version, or null if Kafka did not run.</summary>
    public string? Kafka { get; init; }

    /// <summary>The value of --parallel, or null if it does not apply.</summary>
    public int? Parallelism { get; init; }

    public required double Scale { get; init; }

    /// <summary>The duration of a round, or null if a round is one pass over a fixed amount of work.</summary>
    public double? Seconds { get; init; }

    /// <summary>The heap of each of the peer's JVMs.</summary>
    public int? HeapMiB { get; init; }

    /// <summary>The value of --warm-up, or null if it was not recorded.</summary>
    public double? WarmUpLimitSeconds { get; init; }

    /// <summary>The peer's warm-up with this workload, or null if it did not depend on the CPU time.</summary>
    public WarmUp? WarmUp { get; set; }

    /// <summary>The share of its rounds for which garbage collection paused an average Kafka node.</summary>
    public double? GcPausePercent { get; set; }

    /// <summary>The broker settings that the command line added.</summary>
    public string? Settings { get; init; }

    /// <summary>The value of each round, by contender and metric.</summary>
    public OrderedDictionary<string, OrderedDictionary<string, List<double>>> Rounds { get; init; } = [];

    public int CountRounds() => Rounds.GetValueOrDefault(Contender.Barnabas)?.Values.FirstOrDefault()?.Count ?? 0;

    public RunConditions GetConditions() =>
        new(Scale, CountRounds(), Seconds, HeapMiB, Settings)
        {
            HasPeer = Rounds.ContainsKey(Contender.Kafka),
            HasWarmUp = WarmUpLimitSeconds > 0,
            IsNative = Barnabas is { IsNative: true },
        };

    /// <summary>Adds one round, with four significant digits.</summary>
    public void Add(string contender, (Metric Metric, double Value)[] values)
    {
        Rounds.TryAdd(contender, []);
        foreach (var (metric, value) in values)
        {
            if (!double.IsFinite(value))
            {
                throw new InvalidOperationException($"the round was too short to measure '{metric.Title}'. Raise --seconds or --scale");
            }

            Rounds[contender].TryAdd(metric.Key, []);
            Rounds[contender][metric.Key].Add(double.Parse($"{value:G4}", provider: null));
        }
    }

    /// <summary>Returns the values of a metric, or null if it was not measured.</summary>
    public Samples? Find(string contender, Metric metric) =>
        Rounds.GetValueOrDefault(contender)?.GetValueOrDefault(metric.Key) is { Count: > 0 } values 
            ? new Samples(values) { IsLowerBound = Rounds[contender].GetValueOrDefault(metric.Unfinished.Key)?.Contains(1) == true }
            : null;
}

/// <summary>The contents of a results file. Owned by the main thread.</summary>
internal sealed partial class Results
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        WriteIndented = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        NewLine = "\n",
        RespectNullableAnnotations = true,
    };

    /// <summary>The results by workload name.</summary>
    public required OrderedDictionary<string, WorkloadResult> Workloads { get; init; }

    public static Results Empty() => new() { Workloads = [] };

    /// <exception cref="IOException">The file cannot be read, or is not a results file.</exception>
    public static Results Load(string path)
    {
        try
        {
            return
                JsonSerializer.Deserialize<Results>(File.ReadAllText(path), Json) is { } results && !results.Workloads.ContainsValue(null!)
                ? results
                : throw new JsonException("It contains null.");
        }
        catch (JsonException error)
        {
            throw new IOException($"{path} is not a results file of bench/compare: {error.Message}");
        }
    }

    /// <summary>Returns the values of a metric, or null if it was not measured.</summary>
    public Samples? Find(string workload, string contender, Metric metric) =>
        Workloads.GetValueOrDefault(workload)?.Find(contender, metric);

    /// <summary>Returns whether a workload has exactly this result.</summary>
    public bool Contains(string workload, WorkloadResult result) =>
        JsonSerializer.Serialize(Workloads.GetValueOrDefault(workload), Json) == JsonSerializer.Serialize(result, Json);

    /// <summary>Returns the names of the workloads that have no result.</summary>
    public string[] FindMissing(Workload[] workloads) => [.. workloads.Select(workload => workload.Name).Except(Workloads.Keys)];

    /// <summary>Replaces the file atomically. It lists the workloads in the catalog's order, with each metric on one line.</summary>
    public void Save(string path)
    {
        var names = Catalog.All.Select(workload => workload.Name).Union(Workloads.Keys).Where(Workloads.ContainsKey);
        var sorted = new Results { Workloads = new(names.Select(name => KeyValuePair.Create(name, Workloads[name]))) };
        var text = NumberList().Replace(JsonSerializer.Serialize(sorted, Json), list => $"[{string.Join(", ", list.Groups[1].Captures)}]");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        try
        {
            File.WriteAllText($"{path}.tmp", text + "\n");
            File.Move($"{path}.tmp", path, overwrite: true);
        }
        finally
        {
            File.Delete($"{path}.tmp");
        }
    }

    [GeneratedRegex(@"\[(?:\s+([-+.\dE]+),?)+\s+\]")]
    private static partial Regex NumberList();
}
