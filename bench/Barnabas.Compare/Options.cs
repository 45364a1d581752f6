using System.Globalization;
using Barnabas.Compare.Reports;
using Barnabas.Compare.Workloads;

namespace Barnabas.Compare;

/// <summary>Thrown when the command line or the environment variables are invalid.</summary>
internal sealed class UsageException(string message) : Exception(message);

/// <summary>The command line of bench/compare. Immutable once parsed.</summary>
internal sealed class Options
{
    public static string Usage =>
        $"""
            usage: KAFKA_HOME=DIRECTORY bench/compare [OPTION]...

            Runs the same load on Barnabas and on Apache Kafka in turn, and prints each median with its range. KAFKA_HOME is an unpacked
            download of Apache Kafka 4. All workloads together need about 12 GB of disk space, and 25 minutes on two cores.

              --only NAME,...     run these workloads; "topics" selects all topics-N
              --rounds N          the number of measured runs of each workload on each broker (default: 3)
              --scale FACTOR      multiplies the amount of data and the duration of each run (default: 1)
              --warm-up SECONDS   how long Kafka runs each workload before it is measured; a new JVM first gets three times that
                                  (default: 4)
              --program FILE      the Barnabas executable (default: the native one, which ./barnabas builds)
              --baseline FILE     also run this Barnabas executable, such as an older version
              --no-kafka          omit Kafka
              --data DIRECTORY    where the brokers store their data during the run (default: artifacts)
              --output FILE       merge the results into this file (default: artifacts/compare.json)
              --from FILE         measure nothing, and print the results in this file
              --publish           merge the results into {Publication.ResultsFile}, and update the tables and charts of the documentation
              --check             measure nothing, and fail if those tables and charts differ from {Publication.ResultsFile}
              --checkout FOLDER   the checkout that --publish and --check use (default: this one)

            Workloads:
            {string.Join('\n', Catalog.All.Select(workload => $"  {workload.Name, -15} {workload.Title}"))}

            The exit code is 0 on success, 1 if a workload failed, 2 for invalid options, and 130 after an interruption.
            """;

    public IReadOnlyList<Workload> Workloads { get; private set; } = Catalog.All;

    public int Rounds { get; private set; } = 3;

    public double Scale { get; private set; } = 1;

    public double WarmUpSeconds { get; private set; } = 4;

    public string? Program { get; private set; }

    public string? Baseline { get; private set; }

    public bool UsesKafka { get; private set; } = true;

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

        return options.Publishes && !options.UsesKafka
            ? throw new UsageException("--publish needs Kafka's figures, so it cannot be combined with --no-kafka")
            : options;
    }

    private void Apply(string name, Func<string> value) =>
        _ = name switch
        {
            "--only" => (object)(Workloads = Select(value().Split(',', StringSplitOptions.TrimEntries))),
            "--rounds" => Rounds =
                int.TryParse(value(), out var rounds) && rounds is >= 1 and <= 100
                    ? rounds
                    : throw new UsageException("--rounds must be an integer from 1 to 100"),
            "--scale" => Scale = ParseNumber(name, value(), 0.001, 100),
            "--warm-up" => WarmUpSeconds = ParseNumber(name, value(), 0, 600),
            "--program" => Program = RequireFile(name, value()),
            "--baseline" => Baseline = RequireFile(name, value()),
            "--no-kafka" => UsesKafka = false,
            "--data" => Data = Path.GetFullPath(value()),
            "--output" => Output = Path.GetFullPath(value()),
            "--from" => From = RequireFile(name, value()),
            "--publish" => Publishes = true,
            "--check" => Checks = true,
            "--checkout" => Checkout = Path.GetFullPath(value()),
            _ => throw new UsageException($"unknown option '{name}'; bench/compare --help lists the options"),
        };

    private static Workload[] Select(string[] names)
    {
        static bool Matches(Workload workload, string name) =>
            workload.Name == name || (name == "topics" && workload.Name.StartsWith("topics-", StringComparison.Ordinal));

        return names.FirstOrDefault(name => !Catalog.All.Any(workload => Matches(workload, name))) is { } unknown
            ? throw new UsageException($"unknown workload '{unknown}'; choose from {string.Join(", ", Catalog.All.Select(w => w.Name))}")
            : [.. Catalog.All.Where(workload => names.Any(name => Matches(workload, name)))];
    }

    private static double ParseNumber(string name, string text, double min, double max) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw new UsageException($"{name} must be a number from {min} to {max}, but is '{text}'");

    private static string RequireFile(string name, string path) =>
        File.Exists(path) ? Path.GetFullPath(path) : throw new UsageException($"{name}: the file {path} does not exist");
}
