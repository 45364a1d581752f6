using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Runs whole clusters that sync under power losses of all nodes, reordered writes, and slow and failed syncs. Nothing that was
/// acknowledged may be lost or repeated.
/// </summary>
[Trait("Category", "Slow")]
public sealed class DurabilityTests(ITestOutputHelper output)
{
    private const string FlushOnAck = "barnabas.flush.on.ack";
    private const int MinSteps = 5_000;
    private static readonly SeedRange Range = new(nameof(DurabilityTests), percent: 30, quickSeeds: 0);

    private static readonly (DurabilityBug Bug, Invariant Expected)[] Table =
    [
        (DurabilityBug.RecoveryTrustsPageCache, Invariant.LogDurable),
        (DurabilityBug.TransactionStateNotSynced, Invariant.LogDurable),
    ];

    /// <summary>The setting that asks for syncs.</summary>
    internal enum SyncSetting
    {
        Broker,
        Topic,
        FlushMessages,
    }

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [Fact]
    public void Seeds_hold_all_invariants() =>
        SeedRange.CheckCoverage(
            Range.Run(Range.Quick.Concat(Range.Remaining), seed => Run(seed, GetSetting(seed)), output),
            MinSteps,
            PowerFaults.Blackout,
            PowerFaults.BlackoutInRecovery,
            PowerFaults.ElectionDuringSync,
            PowerFaults.SyncFailed,
            DurabilityChecker.Verified,
            ClusterHost.CrashDuringIo
        );

    [Fact]
    public void Same_seed_gives_the_same_history() => Assert.Equal(Run(1, SyncSetting.Broker).Hash, Run(1, SyncSetting.Broker).Hash);

    [PeerTheory(Need.LongRun), MemberData(nameof(Bugs))]
    public void Bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        var (setting, fault) =
            row.Bug == DurabilityBug.RecoveryTrustsPageCache
                ? (SyncSetting.Broker, faults => faults.FailSync())
                : (SyncSetting.Topic, (Action<PowerFaults>)(faults => faults.CutPower()));
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, setting, isPlanted ? row.Bug : default, fault), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    internal static SeedResult Run(ulong seed, SyncSetting setting, DurabilityBug bug = default, Action<PowerFaults>? fault = null)
    {
        var settings = new Dictionary<string, string> { [FlushOnAck] = setting == SyncSetting.Broker ? "true" : "false" };
        if (setting == SyncSetting.FlushMessages)
        {
            settings["log.flush.interval.messages"] = "1";
        }

        if (fault is not null)
        {
            // A replay of the journal writes the records again, which hides most planted bugs.
            settings["barnabas.log.journal"] = "off";
        }

        var kind = WholeClusterTests.GetClusterKind(seed) is not ClusterKind.Authenticated and var drawn ? drawn : ClusterKind.Combined;
        var world = new WholeClusterWorld(seed, cutsPowerOfAll: true, kind, settings: settings)
        {
            PowerFaultChance = 0.85,
            TopicSettings = setting == SyncSetting.Topic ? [(FlushOnAck, "true")] : [],
            DirectedFault = fault is null ? null : faults => fault(faults.Power),
        };
        foreach (var host in world.Hosts)
        {
            DurabilityBugs.Prepare(bug, host.Disk);
        }

        return WholeClusterTests.Run(seed, world) with
        {
            Scenario = $"{kind}, {setting}",
        };
    }

    // The modulus is independent of those that select the layout and the journal.
    private static SyncSetting GetSetting(ulong seed) =>
        (seed % 7) switch
        {
            1 or 4 => SyncSetting.Topic,
            6 => SyncSetting.FlushMessages,
            _ => SyncSetting.Broker,
        };
}
