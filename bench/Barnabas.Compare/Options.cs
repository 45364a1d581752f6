using System.Globalization;
using Barnabas.Compare.Workloads;

namespace Barnabas.Compare;

/// <summary>Thrown when the command line or the environment variables are invalid.</summary>
internal sealed class UsageException(string message) : Exception(message);

/// <summary>The command line of bench/compare. Immutable once parsed.</summary>
internal sealed class Options
{
    /// <summary>The duration of a round at scale 1.</summary>
    public const int DefaultSeconds = 20;

    public static string Usage =>
        $"""
            usage: KAFKA_HOME=DIRECTORY bench/compare [OPTION]...

            Runs the same load on Barnabas and on Apache Kafka in turn, and prints each median with its range. KAFKA_HOME is an unpacked
            download of Apache Kafka 4. The default workloads need about 15 GB of disk space, 16 GB of memory, and three hours.

              --only NAME,...     run these workloads, sections or suites, or "all" (default: cluster,node,start)
              --rounds N          the number of measured runs of each workload on each broker (default: 3 for most workloads)
              --seconds N         the measured time of a round (default: {DefaultSeconds}, times any scale below 1)
              --scale FACTOR      multiplies amounts of data, large numbers of partitions, the Java clients' rates, and the hour of
                                  the workload "saturation" (default: 1)
              --warm-up SECONDS   the limit for each warm-up of Kafka and of the Java clients, which ends earlier when the JVM is warm;
                                  0 omits the warm-up of all brokers (default: 180)
              --kafka-heap MIB    the heap of each Kafka node without a memory limit (default: 1024 to 4096, by workload)
              --settings 'K=V ..' additional settings of all brokers
              --program FILE      the Barnabas executable (default: the native one, which ./barnabas builds)
              --baseline FILE     also run this Barnabas executable, such as an older version
              --baseline-client FILE
                                  also run the section "client" with the .NET client of this Barnabas.Compare.dll, from another checkout
              --no-kafka          omit Kafka and the other peers; the Java clients still need KAFKA_HOME
              --only-kafka        omit Barnabas; only for outages, whose published figures of Kafka a later run with --no-kafka keeps
              --parallel N        run up to N outages concurrently (default: 1)
              --data DIRECTORY    where the brokers store their data during the run (default: artifacts)
              --output FILE       merge the results into this file (default: artifacts/compare.json)
              --from FILE         measure nothing, and print the results in this file
              --publish           merge the results into {Publication.ResultsFile}, and update the tables and charts of the documentation
              --check             measure nothing, and fail if those tables and charts differ from {Publication.ResultsFile}
              --checkout FOLDER   the checkout that --publish and --check use (default: this one)

            {string.Join("\n\n", Catalog.Sections.Select(Describe))}

            The exit code is 0 on success, 1 if a workload failed, 2 for invalid options, and 130 after an interruption.
            """;

    public IReadOnlyList<Workload> Workloads { get; private set; } = Catalog.Select(Section.Cluster, Section.Node, "start");

    public int? Rounds { get; private set; }

    public double Seconds
    {
        get => field > 0 ? field : DefaultSeconds * Math.Min(1, Scale);
        private set;
    }

    public int? HeapMiB { get; private set; }

    public string? Settings { get; private set; }

    public double Scale { get; private set; } = 1;

    public double WarmUpSeconds { get; private set; } = 180;

    public string? Program { get; private set; }

    public string? Baseline { get; private set; }

    public string? BaselineClient { get; private set; }

    public bool UsesKafka { get; private set; } = true;

    public bool UsesBarnabas { get; private set; } = true;

    public int Parallelism { get; private set; } = 1;

    public string Data { get; private set; } = Path.Combine(BrokerProgram.RepositoryRoot, "artifacts");

    public string Output { get; private set; } = Path.Combine(BrokerProgram.RepositoryRoot, "artifacts/compare.json");

    public string? From { get; private set; }

    public bool Publishes { get; private set; }

    public bool Checks { get; private set; }

    public string Checkout { get; private set; } = BrokerProgram.RepositoryRoot;

    /// <exception cref="UsageException">An option is invalid.</exception>
    public static Options Parse(string[] arguments)
    {
        var options = new Options();
        var rest = new Queue<string>(
            arguments.SelectMany(argument => argument.StartsWith("--", StringComparison.Ordinal) ? argument.Split('=', 2) : [argument])
        );
        while (rest.TryDequeue(out var name))
        {
            options.Apply(name, () =>
                rest.TryDequeue(out var value) && value != "" && !value.StartsWith("--", StringComparison.Ordinal)
                    ? value
                    : throw new UsageException($"{name} needs a value")
            );
        }

        if (options.From is not null && !arguments.Any(argument => argument.StartsWith("--only", StringComparison.Ordinal)))
        {
            options.Workloads = Catalog.All;
        }

        if (!options.UsesBarnabas && !options.UsesKafka)
        {
            throw new UsageException("--only-kafka and --no-kafka exclude each other");
        }

        if ((options.Parallelism > 1 || !options.UsesBarnabas) && options.Workloads.FirstOrDefault(each => !each.IsIsolated) is { } shared)
        {
            throw new UsageException(
                $"--parallel and --only-kafka apply only to outages, but {shared.Name} is selected. Pass --only outages."
            );
        }

        foreach (var workload in options.Publishes && options.From is null ? options.Workloads : [])
        {
            if (options.GetConditions(workload).FindObstacle(workload) is { } obstacle)
            {
                throw new UsageException(obstacle);
            }
        }

        return options;
    }

    /// <summary>Returns the heap of each of the peer's JVMs.</summary>
    public int GetHeapMiB(BrokerSetup setup) => setup.MemoryLimitBytes > 0 || setup.LimitsHeap ? setup.HeapMiB : HeapMiB ?? setup.HeapMiB;

    private RunConditions GetConditions(Workload workload) =>
        new(Scale, Rounds ?? workload.Rounds, Seconds, GetHeapMiB(workload.Setup), Settings)
        {
            HasPeer = UsesKafka || workload.IsIsolated,
            HasWarmUp = WarmUpSeconds > 0,
            IsNative = Program is null || BarnabasBuild.IsNativeExecutable(Program),
        };

    private void Apply(string name, Func<string> value) =>
        _ = name switch
        {
            "--only" => (object)(Workloads = Select(value().Split(',', StringSplitOptions.TrimEntries))),
            "--rounds" => Rounds =
                int.TryParse(value(), out var rounds) && rounds is >= 1 and <= 100
                    ? rounds
                    : throw new UsageException("--rounds must be an integer from 1 to 100"),
            "--scale" => Scale = ParseNumber(name, value(), 0.001, 100),
            "--seconds" => Seconds = ParseNumber(name, value(), 0.01, 600),
            "--kafka-heap" => HeapMiB = (int)ParseNumber(name, value(), 256, 65_536),
            "--settings" => Settings = RequireSettings(value()),
            "--warm-up" => WarmUpSeconds = ParseNumber(name, value(), 0, 600),
            "--program" => Program = RequireFile(name, value()),
            "--baseline" => Baseline = RequireFile(name, value()),
            "--baseline-client" => BaselineClient = RequireFile(name, value()),
            "--no-kafka" => UsesKafka = false,
            "--only-kafka" => UsesBarnabas = false,
            "--parallel" => Parallelism = (int)ParseNumber(name, value(), 1, 16),
            "--data" => Data = Path.GetFullPath(value()),
            "--output" => Output = Path.GetFullPath(value()),
            "--from" => From = RequireFile(name, value()),
            "--publish" => Publishes = true,
            "--check" => Checks = true,
            "--checkout" => Checkout = Path.GetFullPath(value()),
            _ => throw new UsageException($"unknown option '{name}'; bench/compare --help lists the options"),
        };

    private static string Describe(Section section) =>
        $"Suite {section.Suite}, section {section.Name}:"
        + string.Concat(section.Workloads.Select(workload => $"\n  {workload.Name, -24} {workload.Label}"));

    private static Workload[] Select(string[] names) =>
        names.FirstOrDefault(name => Catalog.Select(name).Length == 0) is { } unknown
            ? throw new UsageException($"unknown workload '{unknown}'; bench/compare --help lists the workloads")
            : Catalog.Select(names);

    private static string RequireSettings(string text) =>
        text.Split(' ', StringSplitOptions.RemoveEmptyEntries).All(setting => setting.IndexOf('=') > 0)
            ? text
            : throw new UsageException($"--settings must be KEY=VALUE pairs with spaces between them, but is '{text}'");

    private static double ParseNumber(string name, string text, double min, double max) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw new UsageException($"{name} must be a number from {min} to {max}, but is '{text}'");

    private static string RequireFile(string name, string path) =>
        File.Exists(path) ? Path.GetFullPath(path) : throw new UsageException($"{name}: the file {path} does not exist");
}
