using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Liveness;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Runs whole clusters under crashes and network partitions. Acknowledged records must stay, once and in order, and transactions must end
/// as reported. The campaign does not sync, so that only replication protects the records. <see cref="DurabilityTests"/> syncs.
/// </summary>
public sealed class WholeClusterTests(ITestOutputHelper output)
{
    private const int MinSteps = 5_000;
    private static readonly SeedRange Range = new(nameof(WholeClusterTests), percent: 100, quickSeeds: 40);

    private static readonly Dictionary<string, string> WithoutSyncs = new() { ["barnabas.flush.on.ack"] = "false" };

    private static readonly string[] FaultKinds =
    [
        "Clean",
        "PowerLoss",
        "ProcessCrash",
        "isolation",
        "clock jump",
        ClusterHost.Drift,
        "lost disk",
        "one-way partition",
        "slow disk",
        "slow link",
        "pause",
        "connections broken",
        ClusterHost.CrashDuringIo,
        ClusterFaultInjector.VoterRemoved,
        WholeClusterChecker.CoordinatorMoved,
        FetchLiveness.IdleFollower,
    ];

    // Each of these faults occurs in only one kind of cluster.
    private static readonly string[] RareFaultKinds =
    [
        WholeClusterWorld.AuthenticationInterrupted,
        ClusterFaultInjector.HandshakeInterrupted,
        ClusterFaultInjector.AlterPartitionDelayed,
        ClusterFaultInjector.LastIsrMemberLost,
    ];

    [Fact]
    [Trait("Category", "Slow")]
    public void Quick_seeds_hold_all_invariants() => RunSeeds(Range.Quick);

    [Fact]
    [Trait("Category", "Slow")]
    public void Remaining_seeds_hold_all_invariants() => RunSeeds(Range.Remaining);

    [Theory]
    [InlineData(2), InlineData(4)]
    [Trait("Category", "Slow")]
    public void Same_seed_gives_the_same_history(ulong seed) => Assert.Equal(Run(seed).Hash, Run(seed).Hash);

    [Fact]
    [Trait("Category", "Slow")]
    public void Data_loss_from_concurrent_power_losses_without_syncs_is_detected()
    {
        BugSearch.AssertDetected(Invariant.LeaderComplete, (seed, isPlanted) => Run(seed, cutsPowerOfAll: isPlanted), output);
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Category", "Slow")]
    public void Leadership_moves_well_before_the_session_of_a_crashed_broker_expires(bool isBetweenFetches)
    {
        var elapsedMs = Enumerable
            .Range(0, 20)
            .Select(seed => new WholeClusterWorld((ulong)seed, cutsPowerOfAll: false).MeasureFailover(isBetweenFetches))
            .Order()
            .ToList();
        output.WriteLine($"milliseconds: {string.Join(' ', elapsedMs)}");
        Assert.InRange(elapsedMs[^1], 0, ClusterHost.SessionMs / 3);
    }

    [Fact]
    public void Metadata_request_does_not_wait_when_no_leader_can_be_elected() =>
        Assert.InRange(new WholeClusterWorld(0, cutsPowerOfAll: false).MeasureMetadataWithoutQuorum(), 0, 100);

    [Fact]
    [Trait("Category", "Slow")]
    public void Restarted_replicas_rejoin_the_ISR_without_waiting_for_the_periodic_check()
    {
        for (var seed = 0ul; seed < 20; seed++)
        {
            new WholeClusterWorld(
                seed,
                cutsPowerOfAll: false,
                seed % 2 == 0 ? ClusterKind.Combined : ClusterKind.DedicatedControllers,
                maxLagMs: 600_000
            ).CrashAndRejoin();
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Clean_shutdown_loses_no_records_written_with_acks_1()
    {
        for (var seed = 0ul; seed < 20; seed++)
        {
            new WholeClusterWorld(seed, cutsPowerOfAll: false, ClusterKind.DedicatedControllers).RunRollingRestart();
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Brokers_abandon_a_controller_that_is_isolated_from_the_quorum()
    {
        for (var seed = 0ul; seed < 10; seed++)
        {
            new WholeClusterWorld(seed, cutsPowerOfAll: false, ClusterKind.DedicatedControllers).IsolateController();
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Wiped_nodes_do_not_bootstrap_a_cluster_while_the_node_with_data_is_down() =>
        Assert.DoesNotContain(Enumerable.Range(0, 10), seed =>
            new WholeClusterWorld(
                (ulong)seed,
                cutsPowerOfAll: false,
                seed % 2 == 0 ? ClusterKind.Combined : ClusterKind.DynamicQuorum
            ).BootstrapsSecondCluster()
        );

    internal static ClusterKind GetClusterKind(ulong seed) =>
        (seed % 8) switch
        {
            1 or 5 => ClusterKind.DynamicQuorum,
            3 or 7 => ClusterKind.DedicatedControllers,

            // TLS handshakes cost several times as much as the rest of a run.
            4 when seed % 32 == 4 => ClusterKind.Authenticated,
            6 => ClusterKind.FiveNodes,
            _ => ClusterKind.Combined,
        };

    private void RunSeeds(IEnumerable<ulong> seeds)
    {
        var results = Range.Run(seeds, seed => Run(seed), output);
        SeedRange.CheckCoverage(results, MinSteps, FaultKinds);
        Assert.All(RareFaultKinds, kind =>
            Assert.True(results.Count(result => result.Faults.ContainsKey(kind)) >= results.Count / 100, kind)
        );
        var withTruncation = results.Count(result =>
            result.Faults.ContainsKey(WholeClusterChecker.LeaderLostInFlight)
            && result.Faults.ContainsKey(WholeClusterChecker.FollowerTruncated)
        );
        output.WriteLine(
            $"in {withTruncation} of {results.Count} seeds, a leader was lost with records in flight and a follower truncated its log"
        );
        Assert.True(
            results.Count < 100 || withTruncation > results.Count / 2,
            $"only {withTruncation} of {results.Count} seeds had both a lost leader and a truncation"
        );
    }

    internal static SeedResult Run(ulong seed, bool cutsPowerOfAll = false, WholeClusterBug bug = WholeClusterBug.None) =>
        Run(seed, new WholeClusterWorld(seed, cutsPowerOfAll, GetClusterKind(seed), bug: bug, settings: WithoutSyncs));

    internal static SeedResult Run(ulong seed, WholeClusterWorld world, Action? run = null)
    {
        // A failed check must end the run, not the process.
        Check.OnFailure = _ => { };
        string? error = null;
        Invariant? violated = null;
        try
        {
            BufferLease.RunAndFree(run ?? world.Run);
        }
        catch (Exception e)
        {
            violated = ViolationException.Classify(e);
            error = $"{(e is ViolationException ? e.Message : e)}\n  {string.Join("\n  ", world.Trace.Lines)}";
        }

        var summary =
            $"{world.Steps} steps, {world.AcknowledgedCount} acknowledgements, {world.TransactionCount} transactions, "
            + $"{world.CommitCount} commits, {world.ReassignmentCount} reassignments; {world.Faults}";
        return new SeedResult(seed, $"{world.Kind}", error, summary, world.Trace.Hash, world.Steps, world.Faults.Kinds)
        {
            Violated = violated,
        };
    }
}
