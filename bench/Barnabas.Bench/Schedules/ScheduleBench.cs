using System.Globalization;

namespace Barnabas.Bench.Schedules;

/// <summary>Runs the scenarios of bench/schedule, each on a new broker with an empty data directory. Stateless.</summary>
internal static class ScheduleBench
{
    private const string Usage = """
        usage: bench/schedule [--only lateness,burst,spread,waiting,partitions] [--scale 1.0] [--rounds 1] [--partitions 1]
                              [--settings 'K=V K=V']

          lateness    5,000 releases a second for 30 s: the time from the due time to the consumer
          burst       a million records that are due in the same millisecond: the time until the consumer has all
          spread      the same, with random due times within one second
          waiting     ten million waiting records: peak memory, and the time from a restart to the first release (2 GB of disk)
          partitions  the write and read throughput of an ordinary topic with one partition and with six (2 GB of disk)

          --scale       multiplies the number of records; for lateness, it multiplies the duration
          --partitions  the number of partitions of the schedule topic and of its target
          --settings    additional broker settings
        """;

    private static readonly Dictionary<string, Action<ScheduleRun>> Scenarios = new()
    {
        ["lateness"] = LatenessScenario.Run,
        ["burst"] = run => BurstScenario.Run(run, spreadMs: 1),
        ["spread"] = run => BurstScenario.Run(run, spreadMs: 1000),
        ["waiting"] = WaitingScenario.Run,
        ["partitions"] = PartitionScenario.Run,
    };

    public static int Run(string[] options)
    {
        var values = new Dictionary<string, string>
        {
            ["--only"] = string.Join(',', Scenarios.Keys),
            ["--scale"] = "1",
            ["--rounds"] = "1",
            ["--partitions"] = "1",
            ["--settings"] = "",
        };
        var isValid = options.Length % 2 == 0 && options.Where((_, i) => i % 2 == 0).All(values.ContainsKey);
        for (var i = 0; isValid && i < options.Length; i += 2)
        {
            values[options[i]] = options[i + 1];
        }

        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        var names = values["--only"].Split(',');
        if (
            !isValid
            || !names.All(Scenarios.ContainsKey)
            || !double.TryParse(values["--scale"], out var scale)
            || scale is not (> 0 and <= 100)
            || !int.TryParse(values["--rounds"], out var rounds)
            || rounds < 1
            || !int.TryParse(values["--partitions"], out var partitions)
            || partitions < 1
        )
        {
            Console.Error.WriteLine(Usage);
            return 2;
        }

        foreach (var name in names.SelectMany(name => Enumerable.Repeat(name, rounds)))
        {
            try
            {
                using var run = new ScheduleRun(scale, partitions, values["--settings"]);
                Scenarios[name](run);
            }
            catch (Exception error) when (error is InvalidOperationException or IOException or System.Net.Sockets.SocketException)
            {
                Console.Error.WriteLine($"{name} failed: {error.Message}");
                return 1;
            }
        }

        return 0;
    }
}
