using System.Globalization;
using System.Reflection;

namespace Barnabas.Simulation.Faults;

/// <summary>
/// The clients and fault rates of a single-node run, read from a file of <c>key=value</c> lines. Means are in simulation steps, and 0
/// disables a fault. Immutable.
/// </summary>
internal sealed record Scenario
{
    public string Name { get; private set; } = "";

    public int Steps { get; private set; } = 3000;

    public int Producers { get; private set; } = 3;

    public int Fetchers { get; private set; } = 3;

    /// <summary>The number of clients that look up offsets by timestamp.</summary>
    public int Lookups { get; private set; } = 1;

    /// <summary>The number of transactional producers that write their own markers.</summary>
    public int Transactions { get; private set; }

    /// <summary>The number of producers that use the transaction coordinator. The first four share two transactional IDs.</summary>
    public int ExactlyOnce { get; private set; }

    /// <summary>The percentage of those producers that use transaction version 1.</summary>
    public int TransactionV1Percent { get; private set; } = 40;

    /// <summary>The maximum number of epochs that producers have left at the start, or 0 for new transactional IDs.</summary>
    public int EpochsLeft { get; private set; }

    /// <summary>The percentage of repeatable requests that are sent again on another connection.</summary>
    public int RepeatPercent { get; private set; }

    /// <summary>The percentage of requests that are delayed, together with all later requests on their connection.</summary>
    public int DelayPercent { get; private set; }

    /// <summary>1 to flush before every acknowledgement, also for internal topics.</summary>
    public int FlushesAll { get; private set; }

    /// <summary>1 to open partitions without a leader at startup, and make the node their leader shortly after.</summary>
    public int LeadsLate { get; private set; }

    /// <summary>Whether the scenario tests the coordinators.</summary>
    public bool TestsCoordinators => ExactlyOnce > 0 || Consumers > 0;

    /// <summary>The number of group members that use the consumer protocol.</summary>
    public int Consumers { get; private set; }

    /// <summary>The percentage of its turns in which such a member leaves the group.</summary>
    public int LeavePercent { get; private set; } = 3;

    /// <summary>The number of members of the same group that use the classic protocol.</summary>
    public int ClassicConsumers { get; private set; }

    /// <summary>The total number of members of the two classic groups.</summary>
    public int Members { get; private set; } = 2;

    /// <summary>Multiplies the think time of plain producers and fetchers, which leaves more steps for the other clients.</summary>
    public int ThinkTimeFactor { get; private set; } = 1;

    /// <summary>The segment size of all logs. Every coordinator decision must fit into a segment.</summary>
    public int SegmentBytes { get; private set; } = 3_000;

    public int Topics { get; private set; } = 3;

    /// <summary>The percentage of its turns in which the admin client deletes a topic.</summary>
    public int DeletePercent { get; private set; } = 15;

    /// <summary>The percentage of topics that are compacted.</summary>
    public int CompactedPercent { get; private set; }

    /// <summary>The percentage of topics that flush before acknowledging.</summary>
    public int FlushOnAckPercent { get; private set; } = 50;

    /// <summary>The mean number of steps between process crashes.</summary>
    public int ProcessCrashMean { get; private set; }

    /// <summary>The mean number of steps between power losses.</summary>
    public int PowerLossMean { get; private set; }

    /// <summary>The mean number of steps between clean shutdowns.</summary>
    public int CleanStopMean { get; private set; }

    /// <summary>The percentage of clean shutdowns that a power loss interrupts.</summary>
    public int InterruptedStopPercent { get; private set; }

    /// <summary>The mean number of steps between disk errors.</summary>
    public int DiskErrorMean { get; private set; }

    /// <summary>The mean number of steps between periods of a slow disk.</summary>
    public int SlowDiskMean { get; private set; }

    /// <summary>The mean number of steps between broken connections.</summary>
    public int BreakMean { get; private set; }

    /// <summary>The mean number of steps between wall-clock jumps.</summary>
    public int ClockJumpMean { get; private set; }

    /// <summary>The mean number of steps between injected leader and ISR changes.</summary>
    public int LeaderChangeMean { get; private set; }

    /// <summary>Whether a valid batch may be rejected, so that a later batch may be its producer's first in the log.</summary>
    public bool MayRejectBatches => ClockJumpMean > 0 || LeaderChangeMean > 0 || DiskErrorMean > 0;

    /// <summary>The percentage of network turns in which a shard is busy and cannot run inline.</summary>
    public int BusyShardPercent { get; private set; } = 30;

    /// <summary>The minimum number of faults for a meaningful run.</summary>
    public int MinFaults { get; private set; } = 5;

    /// <summary>The single-node scenarios, ordered by name.</summary>
    public static IReadOnlyList<Scenario> All { get; } = ReadAll("");

    /// <summary>The coordinator scenarios, ordered by name.</summary>
    public static IReadOnlyList<Scenario> Coordinators { get; } = ReadAll("Coordinators");

    /// <summary>Scenarios that make a rare planted bug likely to show. The campaigns do not run them.</summary>
    public static IReadOnlyList<Scenario> Directed { get; } = ReadAll("Directed");

    /// <summary>Returns the scenario with the name.</summary>
    public static Scenario Get(string name) => All.Concat(Coordinators).Concat(Directed).First(scenario => scenario.Name == name);

    private static IReadOnlyList<Scenario> ReadAll(string folder) =>
        [
            .. Directory
                .GetFiles(Path.Join(AppContext.BaseDirectory, "Scenarios", folder), "*.txt")
                .Order(StringComparer.Ordinal)
                .Select(Read),
        ];

    private static Scenario Read(string path)
    {
        var scenario = new Scenario { Name = Path.GetFileNameWithoutExtension(path) };
        foreach (var line in File.ReadLines(path).Where(line => line.Length > 0 && !line.StartsWith('#')))
        {
            var parts = line.Split('=');
            var property = typeof(Scenario).GetProperty(parts[0], BindingFlags.Public | BindingFlags.Instance)
                ?? throw new InvalidDataException($"{path}: unknown scenario key {parts[0]}");
            property.SetValue(scenario, int.Parse(parts[1], CultureInfo.InvariantCulture));
        }

        return scenario;
    }
}
