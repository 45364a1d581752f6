using System.Net;
using Barnabas.Base;
using Barnabas.Broker.Config.Loading;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Simulation.Operators;

/// <summary>Fixed histories of single operator mistakes, each with the outcome that the manual describes.</summary>
public sealed class OperatorScenarioTests
{
    private const string Conflict = "another metadata history";
    private static readonly DirectoryCopy Empty = DirectoryCopy.Empty;

    public OperatorScenarioTests() => Check.OnFailure = _ => { };

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Category", "Slow")]
    public void Voter_without_metadata_waits_for_the_voter_that_has_it_despite_CLUSTER_ID(bool keepsMetaProperties)
    {
        var world = Start(ClusterLayout.StaticQuorum);
        var (first, wiped, lagging) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        lagging.Stop(isClean: true);
        var topic = world.AddTopic("orders");
        wiped.Stop(isClean: true);
        first.Stop(isClean: true);
        wiped.Replace(keepsMetaProperties ? wiped.Copy()[0].Without("__cluster_metadata-0") : Empty);
        wiped.Start();
        lagging.Start();
        world.RunFor(8_000);
        Assert.False(wiped.IsOpen || lagging.IsOpen);
        world.StartAll();
        Assert.True(world.TryWrite(topic));
        AssertAllHold(world, [first, wiped]);
    }

    [Theory, InlineData(false, false), InlineData(true, false), InlineData(true, true)]
    public void Voter_with_a_restored_metadata_directory_keeps_the_partitions_that_a_lagging_voter_lacks(bool isClean, bool registersAgain)
    {
        var world = Start(ClusterLayout.StaticQuorum, hasTwoDirectories: true);
        var (first, restored, lagging) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        world.AddTopic("old");
        restored.Stop(isClean: true);
        var backup = restored.Copy()[0];
        world.StartAll();
        lagging.Stop(isClean: true);
        if (registersAgain)
        {
            restored.Stop(isClean: true);
            restored.Start();
            world.Require(() => restored.IsOpen, "the node registers again");
        }

        world.AddTopic("new");
        restored.Stop(isClean);
        first.Stop(isClean: false);
        restored.Replace(backup);
        lagging.Start();
        for (var round = 0; round < 2; round++)
        {
            restored.Start();
            world.Require(() => restored.Node is null, "the restored node exits");
            Assert.Contains("outdated metadata directory", restored.Exits[round], StringComparison.Ordinal);
        }

        AssertAllHold(world, [first, restored]);
    }

    [Fact]
    public void First_start_completes_if_one_voter_was_formatted_and_the_others_restart()
    {
        var world = new OperatorWorld(1, ClusterLayout.StaticQuorum, hasClusterId: false);
        Array.ForEach(world.Hosts, host => host.Start());
        world.Require(() => world.Hosts[0].Node!.Role != "in no cluster", "the first node is formatted");
        Array.ForEach(world.Hosts, host => host.Stop(isClean: false));
        Array.ForEach(world.Hosts[1..], host => host.Replace(Empty));
        world.StartAll();
    }

    [Theory]
    [InlineData(false, false, false), InlineData(true, false, false), InlineData(false, true, false), InlineData(true, true, false)]
    [InlineData(false, false, true), InlineData(true, false, true)]
    [Trait("Category", "Slow")]
    public void Broker_rejects_a_wiped_controller_at_every_start(bool takesSnapshots, bool isStopped, bool hasOldFormat)
    {
        var world = new OperatorWorld(2, ClusterLayout.OneController, takesSnapshots: takesSnapshots);
        world.StartAll();
        world.AddTopic("orders");
        var (broker, other, controller) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        if (isStopped)
        {
            broker.Stop(isClean: true);
        }

        other.Stop(isClean: false);
        controller.Stop(isClean: false);
        var good = controller.Copy();
        controller.Replace(Empty);
        other.Replace(Empty);
        controller.Start();
        other.Start();
        for (var round = 0; round < 4; round++)
        {
            broker.Start();
            world.Require(() => broker.Node is null && other.IsOpen, "the broker exits");
            Assert.Contains(Conflict, broker.Exits[round], StringComparison.Ordinal);
            if (hasOldFormat)
            {
                broker.Replace(broker.Copy()[0].Without("__cluster_metadata-0/committed-offset"));
            }

            // The new history grows past the old one in the same epoch.
            for (var i = 0; i < 12; i++)
            {
                world.AddTopic($"new{round}x{i}");
            }
        }

        Assert.All(world.Acknowledged.Where(record => record.Topic == "orders"), record => Assert.True(broker.Holds(record.Value)));
        controller.Stop(isClean: false);
        other.Stop(isClean: false);
        controller.Replace(good);
        controller.Start();
        broker.Start();
        world.Require(() => broker.IsOpen, "the broker starts with the restored controller");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Broker_that_has_seen_a_fork_accepts_no_snapshot_after_a_restart()
    {
        var world = new OperatorWorld(2, ClusterLayout.OneController, takesSnapshots: true);
        world.StartAll();
        var (other, broker, controller) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        world.AddTopic("common", maxReplicas: 1);
        var (backup, otherBackup) = (controller.Copy(), other.Copy());
        world.AddTopic("orders");
        world.RunFor(500);
        Array.ForEach([controller, other, broker], host => host.Stop(isClean: false));
        controller.Replace(backup);
        other.Replace(otherBackup);
        Array.ForEach([controller, broker, other], host => host.Start());
        world.Require(() => broker.Node is null && other.IsOpen, "the broker exits");

        // The forked history still has the broker's registration, and replaces its log with a snapshot.
        for (var i = 0; i < 40; i++)
        {
            world.AddTopic($"later{i}");
        }

        broker.Start();
        world.Require(() => broker.Node is null or { IsOpen: true }, "the broker starts or exits");
        broker.Check();
        Assert.Contains("history-conflict records an earlier conflict", broker.Exits[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void Committed_records_without_partitions_survive_a_restored_controller()
    {
        var world = Start(ClusterLayout.OneController);
        var (other, broker, controller) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        var backup = controller.Copy();
        world.AddTopic("elsewhere", maxReplicas: 1);
        world.RunFor(500);
        Array.ForEach([controller, other, broker], host => host.Stop(isClean: false));
        controller.Replace(backup);
        controller.Start();
        broker.Start();
        world.Require(() => broker.Node is null or { IsOpen: true }, "the broker starts or exits");
        Assert.Contains(Conflict, Assert.Single(broker.Exits), StringComparison.Ordinal);
    }

    [Fact]
    public void Broker_that_lost_its_metadata_rejects_a_cluster_that_never_knew_its_partitions()
    {
        var world = Start(ClusterLayout.OneController, hasTwoDirectories: true);
        world.AddTopic("orders");
        var (broker, controller) = (world.Hosts[0], world.Hosts[2]);
        Array.ForEach(world.Hosts, host => host.Stop(isClean: false));
        broker.Replace(Empty, null);
        controller.Replace(Empty, Empty);
        controller.Start();
        for (var start = 0; start < 3; start++)
        {
            broker.Start();
            world.Require(() => broker.Node is null, "the broker exits");
            Assert.Contains("has never known this broker's directories", broker.Exits[start], StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Broker_logs_a_missing_controller_and_a_controller_in_an_older_epoch()
    {
        var world = Start(ClusterLayout.OneController);
        var (broker, controller) = (world.Hosts[0], world.Hosts[2]);
        controller.Stop(isClean: false);
        world.StartAll();
        world.AddTopic("orders");
        controller.Stop(isClean: false);
        controller.Replace(Empty);
        controller.Start();
        world.Require(() => broker.Node!.Warnings.Count > 0, "the broker logs");
        Assert.Matches("no active controller .* n3:9093 leads epoch 1, but this node has seen epoch 2", broker.Node!.Warnings[0]);
    }

    [Fact]
    public void Controller_of_another_cluster_is_logged_and_skipped()
    {
        var world = Start(ClusterLayout.StaticQuorum);
        var topic = world.AddTopic("orders");
        var (first, foreign) = (world.Hosts[0], world.Hosts[2]);
        foreign.Stop(isClean: true);
        foreign.Replace(Empty);
        (foreign.ClusterId, foreign.Settings[QuorumServers.VotersKey]) = ("MkU3OEVBNTcwNTJENDM2Qk", "3@n3:9093");
        foreign.Start();
        first.Stop(isClean: true);
        first.Start();
        world.Require(() => first.Node is null or { IsOpen: true }, "the node starts");
        Assert.Empty(first.Exits);
        world.RunFor(5_000);
        var leader = world.Hosts[..2].Single(host => host.Node!.QuorumLeaderEpoch is not null);
        Assert.Single(leader.Node!.Warnings, warning =>
            warning.StartsWith("the controller at n3:9093 does not belong", StringComparison.Ordinal)
        );
        world.Retry(() => world.TryWrite(topic), "the cluster accepts records");
    }

    [Theory]
    [InlineData(ClusterLayout.StaticQuorum), InlineData(ClusterLayout.DynamicQuorum), InlineData(ClusterLayout.OneController)]
    [Trait("Category", "Slow")]
    internal void Node_with_a_replaced_metadata_disk_fetches_the_metadata_and_serves_its_partitions(ClusterLayout layout)
    {
        var world = Start(layout, hasTwoDirectories: true);
        var topic = world.AddTopic("single", maxReplicas: 1);
        var node = world.Hosts[0];
        node.Stop(isClean: true);
        node.Replace(Empty, null);
        world.StartAll();
        world.Retry(() => world.TryWrite(topic), "the partitions have a leader");
        AssertAllHold(world, [node]);
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Category", "Slow")]
    public void Only_replica_on_a_replaced_disk_is_offline_until_an_unclean_election(bool hasTwoDirectories)
    {
        var world = Start(ClusterLayout.StaticQuorum, hasTwoDirectories);
        var topic = world.AddTopic("single", maxReplicas: 1);
        var node = world.Hosts[0];
        node.Stop(isClean: true);
        node.Replace(hasTwoDirectories ? [null, Empty] : [Empty]);
        world.StartAll();
        node.Stop(isClean: true);
        world.StartAll();
        Assert.False(world.TryWrite(topic));
        Assert.Contains(node.Node!.Warnings, warning =>
            warning.EndsWith("cluster elect single --partition 0 --unclean'", StringComparison.Ordinal)
        );
        world.Retry(world.TryElectUnclean, "an unclean election");
        world.Retry(() => world.TryWrite(topic), "the partitions have a leader");
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Category", "Slow")]
    public void Disk_of_the_last_leader_that_was_only_unmounted_serves_its_records_again(bool hasTwoDirectories)
    {
        var world = Start(ClusterLayout.OneController, hasTwoDirectories);
        world.AddTopic("single", maxReplicas: 1);
        world.AddTopic("orders");
        var node = world.Hosts[0];
        world.Hosts[1].Stop(isClean: true);
        world.Topics.ForEach(topic => world.Retry(() => world.TryWrite(topic), "the last broker accepts records"));
        node.Stop(isClean: true);
        var disks = node.Copy();
        node.Replace(hasTwoDirectories ? [null, Empty] : [Empty]);
        world.OpenAll();
        world.RunFor(500);
        node.Stop(isClean: true);
        node.Replace(hasTwoDirectories ? (DirectoryCopy?[])[null, disks[1]] : disks);
        world.StartAll();
        world.Topics.ForEach(topic => world.Retry(() => world.TryWrite(topic), "the partitions have a leader"));
        AssertAllHold(world, [node]);
    }

    [Theory, InlineData(false, true), InlineData(true, true), InlineData(false, false), InlineData(true, false)]
    [Trait("Category", "Slow")]
    public void Old_copy_of_the_last_leader_is_not_elected(bool hasTwoDirectories, bool isCopyClean)
    {
        var world = Start(ClusterLayout.OneController, hasTwoDirectories);
        var topic = world.AddTopic("orders");
        var (restored, other) = (world.Hosts[0], world.Hosts[1]);
        restored.Stop(isCopyClean);
        var backup = restored.Copy();
        world.StartAll();
        world.Retry(() => world.TryWrite(topic), "the cluster accepts records");
        other.Stop(isClean: false);
        world.Require(() => restored.Node!.Image.Brokers.Find(other.Id)!.IsFenced, "the other broker is fenced");
        restored.Stop(isClean: false);
        restored.Replace(hasTwoDirectories ? (DirectoryCopy?[])[null, backup[1]] : backup);
        for (var start = 0; start < 12; start++)
        {
            // The broker is killed at every stage of its startup.
            restored.Start();
            world.RunFor(start * 30);
            restored.Stop(isClean: false);
        }

        world.OpenAll();
        world.RunFor(2_000);
        Assert.All(other.Node!.Image.Topics.Find(topic.Id)!.Partitions, partition =>
            Assert.Equal(PartitionImage.NoLeader, partition.Leader)
        );
        Assert.True(world.TryElectUnclean());
        world.StartAll();
        AssertAllHold(world, world.Brokers);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Firewall_that_rejects_controllers_gets_no_broker_fenced()
    {
        foreach (var layout in (ClusterLayout[])[ClusterLayout.ThreeControllers, ClusterLayout.StaticQuorum])
        {
            var world = Start(layout);
            world.AddTopic("orders");
            foreach (
                var (controller, broker) in world.Controllers.SelectMany(controller => world.Brokers.Select(broker => (controller, broker)))
            )
            {
                world.Network.Reject(controller.Address, new IPEndPoint(broker.Address, OperatorWorld.ClientPort));
            }

            for (var change = 0; change < 3; change++)
            {
                var leader = world.Controllers.Single(host => host.Node!.QuorumLeaderEpoch is not null);
                var healthy = Array.FindAll(world.Brokers, host => host != leader);
                bool IsAnyFenced() => healthy.Any(broker => broker.Node!.Image.Brokers.Find(broker.Id)!.IsFenced);
                leader.Stop(isClean: change == 0);
                world.RunFor(8_000, IsAnyFenced);
                Assert.False(IsAnyFenced());
                world.OpenAll();
                world.RunFor(500);
            }
        }
    }

    [Theory, InlineData(false, 200), InlineData(true, 5_000)]
    public void Dead_broker_is_fenced_before_its_session_expires(bool killsController, int withinMs)
    {
        var world = Start(ClusterLayout.ThreeControllers);
        world.RunFor(1_000);
        var (dead, other) = (world.Brokers[0], world.Brokers[1]);
        if (killsController)
        {
            world.Controllers.Single(host => host.Node!.QuorumLeaderEpoch is not null).Stop(isClean: false);
        }

        dead.Stop(isClean: false);
        world.Require(() => world.Controllers.Any(host => host.Node?.QuorumLeaderEpoch is not null), "a controller leads");
        world.RunFor(withinMs);
        Assert.True(other.Node!.Image.Brokers.Find(dead.Id)!.IsFenced);
    }

    private static OperatorWorld Start(ClusterLayout layout, bool hasTwoDirectories = false)
    {
        var world = new OperatorWorld(1, layout, hasTwoDirectories: hasTwoDirectories);
        world.StartAll();
        return world;
    }

    private static void AssertAllHold(OperatorWorld world, OperatedHost[] hosts)
    {
        foreach (var host in hosts)
        {
            host.Check();
            Assert.All(world.Acknowledged, record => Assert.True(host.Holds(record.Value), $"{host.Id} lacks {record.Value}"));
        }
    }
}
