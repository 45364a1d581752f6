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
    public BarnabasBuild? Barnabas { get; set; }

    /// <summary>Kafka's version, or null if Kafka did not run.</summary>
    public string? Kafka { get; set; }

    /// <summary>The value of --parallel, or null if it does not apply.</summary>
    public int? Parallelism { get; set; }

    public required double Scale { get; init; }

    /// <summary>The duration of a round, or null if a round is one pass over a fixed amount of work.</summary>
    public double? Seconds { get; init; }

    /// <summary>The heap of each of the peer's JVMs.</summary>
    public int? HeapMiB { get; set; }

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

    /// <summary>Whether the result comes from --only-kafka.</summary>
    [JsonIgnore]
    public bool HasOnlyPeer => Rounds.ContainsKey(Contender.Kafka) && !Rounds.ContainsKey(Contender.Barnabas);

    public int CountRounds() =>
        Rounds.GetValueOrDefault(HasOnlyPeer ? Contender.Kafka : Contender.Barnabas)?.Values.FirstOrDefault()?.Count ?? 0;

    public RunConditions GetConditions() =>
        new(Scale, CountRounds(), Seconds, HeapMiB, Settings)
        {
            HasPeer = Rounds.ContainsKey(Contender.Kafka),
            HasWarmUp = WarmUpLimitSeconds > 0,
            IsNative = HasOnlyPeer || Barnabas is { IsNative: true },
        };

    /// <summary>
    /// Takes the figures of a program that this run has omitted from an earlier result, unless that is from another machine.
    /// </summary>
    public void Complete(WorkloadResult earlier)
    {
        if (earlier.Machine != Machine)
        {
            return;
        }

        if (HasOnlyPeer && earlier.Rounds.TryGetValue(Contender.Barnabas, out var ours))
        {
            Rounds.Insert(0, Contender.Barnabas, ours);
            (Barnabas, Parallelism) = (earlier.Barnabas, Math.Max(Parallelism ?? 1, earlier.Parallelism ?? 1));
        }
        else if (earlier.Rounds.TryGetValue(Contender.Kafka, out var theirs) && Rounds.TryAdd(Contender.Kafka, theirs))
        {
            (Kafka, HeapMiB, Parallelism) = (earlier.Kafka, earlier.HeapMiB, Math.Max(Parallelism ?? 1, earlier.Parallelism ?? 1));
        }
    }

    /// <summary>Adds one round, with four significant digits. A count stays exact.</summary>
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
            Rounds[contender]
                [metric.Key]
                .Add(double.IsInteger(value) && metric.Unit == "" ? value : double.Parse($"{value:G4}", provider: null));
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

    /// <summary>Returns the names of the workloads that have no result of Barnabas.</summary>
    public string[] FindMissing(Workload[] workloads) =>
        [.. workloads.Select(workload => workload.Name).Where(name => Workloads.GetValueOrDefault(name) is null or { HasOnlyPeer: true })];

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
