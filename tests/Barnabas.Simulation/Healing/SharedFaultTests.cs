using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;
using static Barnabas.Simulation.Healing.HealingWorld;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that healing does no harm when several nodes have faults. The brokers' hosts come first.</summary>
[Trait("Category", "Slow")]
public sealed class SharedFaultTests
{
    [Theory, InlineData(false), InlineData(true)]
    public void Controller_survives_a_stall_of_all_nodes(bool hasElr) =>
        RunSeeds(
            world =>
            {
                world.Hosts.ToList().ForEach(host => host.Loops.Hang(~ThreadKind.Watchdog));
                world.RunFor(4_000);
                world.Hosts.Skip(world.Size).ToList().ForEach(host => host.Loops.Hang(ThreadKind.None));
                world.RunFor(6_000);
                world.Hosts.ToList().ForEach(host => host.Loops.Hang(ThreadKind.None));
                world.RunFor(5_000);
                world.AwaitProgress();
            },
            hasElr: hasElr
        );

    [Fact]
    public void Sessions_are_valid_again_after_a_stall_and_an_election_that_change_no_metadata() =>
        RunSeeds(
            world =>
            {
                world.Hosts.ToList().ForEach(host => host.Loops.Hang(~ThreadKind.Watchdog));
                world.RunFor(4_000);
                world.Hosts.ToList().ForEach(host => host.Loops.Hang(ThreadKind.None));
                world.RunFor(8_000);
                Assert.All(world.Hosts, host => Assert.True(host.Node!.HasValidSession));
            },
            ClusterKind.Combined,
            settings: ("broker.session.timeout.ms", "9000")
        );

    [Fact]
    public void Hung_metadata_does_not_stop_a_cluster_that_cannot_fail_over() =>
        RunSeeds(
            world =>
            {
                world.Hosts[2].Stop(StopKind.ProcessCrash);
                world.RunFor(6_000);
                world.Hosts[1].Loops.Hang(ThreadKind.Control);
                world.RunFor(5_000);
                var before = world.GetReplicas(0).Max(replica => replica.View.HighWatermark);
                world.RunUntil(() => world.GetReplicas(0).Any(replica => replica.View.HighWatermark > before), "records are committed");
            },
            ClusterKind.Combined
        );

    [Fact]
    public void Stall_of_all_data_disks_moves_nothing() =>
        RunSeeds(world =>
        {
            var before = ListPartitions(world);
            world.Hosts.Take(world.Size).ToList().ForEach(host => LastingFaults.Begin(world, host, LastingFault.HungDataDisk));
            world.RunFor(5_000);
            world.Hosts.ToList().ForEach(host => host.Loops.Hang(ThreadKind.None));
            world.RunFor(15_000);
            Assert.Equal(before, ListPartitions(world));
        });

    [Fact]
    public void Healthy_follower_rejoins_together_with_a_demoted_follower() =>
        RunSeeds(world =>
        {
            world.CreateTopic("idle", 12);
            world.RunFor(500);
            LastingFaults.Begin(world, world.Hosts[2], LastingFault.LowSpace);
            world.RunFor(8_000);
            foreach (var host in world.Hosts.Skip(1).Take(2))
            {
                world.Hosts.Where(other => other != host).ToList().ForEach(other => LastingFaults.Cut(world, host, other));
            }

            world.RunFor(4_000);
            world.Network.Heal();

            // The leader learns in one metadata update that both followers are back.
            world.Hosts.Skip(world.Size).ToList().ForEach(controller => world.Network.Block(controller.Address, world.Hosts[0].Address));
            world.RunFor(1_400);
            world.Network.Heal();
            world.RunFor(500);
            Assert.All(GetImage(world).Topics.All.SelectMany(topic => topic.Partitions), partition =>
                Assert.True(partition.Isr.Length > 1)
            );
        });

    // The checker of the committed records fails the run after an unclean election.
    [Theory, InlineData(LastingFault.HungDataDisk), InlineData(LastingFault.HungDisk)]
    public void Stall_of_both_isr_members_causes_no_unclean_election(LastingFault fault) =>
        RunSeeds(
            world =>
            {
                LastingFaults.Begin(world, world.Hosts[2], LastingFault.LowSpace);
                world.RunFor(8_000);
                world.RunUnderLoad(500);
                world.Hosts.Take(2).ToList().ForEach(host => LastingFaults.Begin(world, host, fault));
                world.RunFor(5_000);
            },
            settings: [("unclean.leader.election.enable", "true"), ("broker.session.timeout.ms", "9000")]
        );

    // The long timeout represents a follower that reports no stall: Kafka, or the previous release.
    [Fact]
    public void Leader_does_not_hand_over_to_a_hung_follower() =>
        RunSeeds(
            world =>
            {
                world.Hosts[2].Stop(StopKind.ProcessCrash);
                world.RunFor(4_000);
                var leader = FindLeader(world);
                LastingFaults.Begin(world, world.Hosts[2 - leader.Id], LastingFault.HungDataDisk);
                world.RunFor(20_000);
                Assert.Same(leader, FindLeader(world));
            },
            settings: ("barnabas.healing.stall.timeout.ms", "600000")
        );

    [Fact]
    public void Hung_data_disk_leaves_the_quorum_intact() =>
        RunSeeds(
            world =>
            {
                world.Hosts[2].Stop(StopKind.ProcessCrash);
                world.RunFor(6_000);
                LastingFaults.Begin(world, world.Hosts[1], LastingFault.HungDataDisk);
                world.RunFor(15_000);
                Assert.Contains(world.Hosts, host => host.Node?.QuorumLeaderEpoch is not null);
            },
            ClusterKind.Combined
        );

    private static void RunSeeds(
        Action<WholeClusterWorld> inject,
        ClusterKind kind = ClusterKind.DedicatedControllers,
        bool hasElr = true,
        params (string, string)[] settings
    )
    {
        for (var seed = 0UL; seed < 3; seed++)
        {
            Run(seed, inject, kind, hasElr, settings);
        }
    }
}
