using System.Globalization;

namespace Barnabas.Bench.Coordinators;

/// <summary>
/// Runs the same group and transaction coordinator workloads against Barnabas and Apache Kafka, and reports the brokers' CPU time.
/// </summary>
internal static class CoordinatorBench
{
    private const string Usage = """
        usage: bench/coordinators [--only members,rebalance,commits,transactions,producer-ids,compaction] [--brokers barnabas,kafka]
                                  [--seconds 20] [--warm-up 10] [--scale 1.0] [--settings 'K=V K=V']
        """;

    /// <summary>The workloads and the broker settings that each needs.</summary>
    private static readonly (string Name, string Settings, Func<CoordinatorLoad, WorkloadResult> Run)[] Workloads =
    [
        ("members", "", MemberLoad.Heartbeats),
        ("rebalance", RebalanceLoad.Settings, RebalanceLoad.Run),
        ("commits", "", CommitLoad.Run),
        ("transactions", "", TransactionLoad.Run),
        ("producer-ids", ProducerIdLoad.Settings, ProducerIdLoad.Run),
        ("compaction", CommitLoad.CompactionSettings, CommitLoad.Compaction),
    ];

    public static int Run(string[] options)
    {
        var values = new Dictionary<string, string>
        {
            ["--only"] = "members,rebalance,commits,transactions",
            ["--brokers"] = BrokerProgram.KafkaHome is null ? "barnabas" : "barnabas,kafka",
            ["--seconds"] = "20",
            ["--warm-up"] = "10",
            ["--scale"] = "1",
            ["--settings"] = "",
        };
        if (options.Length % 2 != 0 || !options.Where((_, i) => i % 2 == 0).All(values.ContainsKey))
        {
            Console.Error.WriteLine(Usage);
            return 2;
        }

        for (var i = 0; i < options.Length; i += 2)
        {
            values[options[i]] = options[i + 1];
        }

        double Number(string name) => double.Parse(values[name], CultureInfo.InvariantCulture);
        var times = new LoadTimes(TimeSpan.FromSeconds(Number("--warm-up")), TimeSpan.FromSeconds(Number("--seconds")), Number("--scale"));
        var kinds = values["--brokers"].Split(',').Select(name => Enum.Parse<BenchKind>(name, ignoreCase: true)).ToList();
        Console.WriteLine("| workload | broker | operations | a second | wall s | broker CPU s | CPU us each | cores | resident MiB | |");
        Console.WriteLine("|---|---|---|---|---|---|---|---|---|---|");
        foreach (var name in values["--only"].Split(','))
        {
            var workload = Workloads.Single(item => item.Name == name);
            var costs = new List<double>();
            foreach (var kind in kinds)
            {
                costs.Add(Measure(workload, kind, times, values["--settings"]));
            }

            if (costs.Count == 2)
            {
                Console.WriteLine(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{name}: {kinds[1]} uses {costs[1] / costs[0]:F1} times the CPU of {kinds[0]}"
                    )
                );
            }
        }

        return 0;
    }

    private static double Measure(
        (string Name, string Settings, Func<CoordinatorLoad, WorkloadResult> Run) workload,
        BenchKind kind,
        LoadTimes times,
        string settings
    )
    {
        var folder = Directory.CreateTempSubdirectory("barnabas-coordinators-").FullName;
        try
        {
            var data = Path.Combine(folder, "data");
            var program = kind == BenchKind.Kafka ? BrokerProgram.Kafka() : BrokerProgram.Barnabas();
            using var broker = new BenchBroker(program, data, $"{workload.Settings} {settings}");
            broker.Start();
            var result = workload.Run(new CoordinatorLoad(broker, times, data));
            var item = result.CpuSeconds * 1e6 / result.Operations;
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"| {workload.Name} | {kind} | {result.Operations} | {result.Operations / result.Seconds:F0} | {result.Seconds:F1} | "
                        + $"{result.CpuSeconds:F2} | {item:F1} | {result.CpuSeconds / result.Seconds:F3} | {broker.ResidentMiB()} | "
                        + $"{result.Note} |"
                )
            );
            return item;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private enum BenchKind
    {
        Barnabas,
        Kafka,
    }
}
