using Barnabas.Base;
using Barnabas.Cluster.Raft;
using Barnabas.Simulation.Operators;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that a node replaces a damaged metadata log, and that this cannot lose a committed record.</summary>
[Trait("Category", "Slow")]
public sealed class MetadataRepairTests
{
    private const string Directory = $"/sim/data/{MetadataLog.DirectoryName}";

    public MetadataRepairTests() => Check.OnFailure = _ => { };

    [Theory]
    [InlineData("StaticQuorum", 0), InlineData("DynamicQuorum", 0), InlineData("DynamicQuorum", 2)]
    [InlineData("ThreeControllers", 0), InlineData("ThreeControllers", 3)]
    public void Stopped_node_fetches_its_corrupt_metadata_again(string layout, int index)
    {
        var world = Start(Enum.Parse<ClusterLayout>(layout));
        var host = world.Hosts[index];
        var damaged = StopAndCorrupt(host);
        world.StartAll();
        Assert.True(world.TryWrite(world.Topics[0]));
        Assert.Empty(host.Exits);
        Assert.Equal(damaged, Log.SmallFile.Read(host.Disk, Assert.Single(GetFiles(host).List(".log.damaged"))));
        Assert.False(host.Disk.FileExists($"{Directory}/catching-up"));
        Assert.True(
            !host.IsBroker || host.Node!.Broker.Conditions.Describe().Conditions.Exists(each => each.Action.Contains("fetched it again"))
        );
        host.Stop(isClean: true);
        world.StartAll();
        Assert.DoesNotContain(host.Node!.Warnings, line => line.Contains("fetches the metadata again", StringComparison.Ordinal));
    }

    [Fact]
    public void Voter_keeps_its_damaged_log_while_only_a_lagging_voter_runs()
    {
        var world = Start(ClusterLayout.StaticQuorum);
        var (complete, host, lagging) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        lagging.Stop(isClean: true);
        var topic = world.AddTopic("later");
        var damaged = StopAndCorrupt(host);
        complete.Stop(isClean: true);
        host.Start();
        lagging.Start();
        world.RunFor(15_000);
        Assert.Equal(damaged, GetFiles(host).Bytes);
        Assert.Null(lagging.Node!.QuorumLeaderEpoch);
        Assert.Contains(host.Node!.Warnings, line => line.Contains("once a majority of the controllers", StringComparison.Ordinal));
        world.StartAll();
        Assert.True(world.TryWrite(topic));
    }

    [Fact]
    public void Damaged_voter_does_not_count_as_empty()
    {
        var world = Start(ClusterLayout.StaticQuorum);
        var damaged = StopAndCorrupt(world.Hosts[0]);
        Array.ForEach(world.Hosts[1..], host => host.Stop(isClean: true));
        Array.ForEach(world.Hosts[1..], host => host.Replace(DirectoryCopy.Empty));
        Array.ForEach(world.Hosts, host => host.Start());
        world.RunFor(15_000);
        Assert.Equal(damaged, GetFiles(world.Hosts[0]).Bytes);
        Assert.All(world.Hosts, host => Assert.Equal("in no cluster", host.Node!.Role));
    }

    [Fact]
    public void Voter_that_has_not_caught_up_does_not_vote_after_a_restart()
    {
        var world = Start(ClusterLayout.StaticQuorum);
        var (other, host, stopped) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        StopAndCorrupt(host);
        host.Start();
        world.Require(() => host.Disk.FileExists($"{Directory}/catching-up"), "the log is set aside");
        Array.ForEach([host, stopped, other], each => each.Stop(isClean: false));
        host.Start();
        other.Start();
        world.RunFor(15_000, () => (other.Node!.QuorumLeaderEpoch ?? host.Node!.QuorumLeaderEpoch) is not null);
        Assert.Null(other.Node!.QuorumLeaderEpoch ?? host.Node!.QuorumLeaderEpoch);
        world.StartAll();
    }

    [Fact]
    public void Power_failure_at_any_step_of_setting_the_log_aside_is_harmless()
    {
        var world = Start(ClusterLayout.StaticQuorum);
        var host = world.Hosts[1];
        StopAndCorrupt(host);
        var copy = host.Copy();
        for (var (operations, isSetAside) = (1, false); !isSetAside; operations += 2)
        {
            host.Replace(copy);
            host.AllowLoss();
            host.Start();
            host.Disk.CrashAtOperation = host.Disk.Operations + operations;
            world.Require(() => host.Node is null, "the node crashes");
            isSetAside = host.Disk.FileExists($"{Directory}/catching-up");
            host.Start();
            world.Require(() => host.Node!.Image.Topics.Find("orders") is not null, "the node has the metadata");
            Assert.NotEmpty(GetFiles(host).List(".log.damaged"));
            host.Stop(isClean: false);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Wiped_node_joins_although_the_files_of_the_active_controller_are_corrupt(bool isSnapshot)
    {
        var world = Start(ClusterLayout.StaticQuorum, takesSnapshots: isSnapshot);
        var leader = world.Hosts.Single(host => host.Node!.QuorumLeaderEpoch is not null);
        var wiped = world.Hosts.First(host => host != leader);
        wiped.Stop(isClean: true);
        wiped.Replace(DirectoryCopy.Empty);
        world.RunFor(8_000);
        var files = GetFiles(leader);
        files.Flip(isSnapshot ? files.List(".checkpoint")[^1] : files.Paths[0], 500);
        leader.HasCorruption = true;
        world.StartAll();
        Assert.NotNull(leader.Node!.QuorumLeaderEpoch);
        Assert.Contains(leader.Node.Warnings, line => line.Contains("A new snapshot replaces it", StringComparison.Ordinal));
        leader.AllowLoss();
        leader.Stop(isClean: true);
        world.StartAll();
        Assert.Empty(files.List(".damaged"));
    }

    [Fact]
    public void Node_that_lacks_its_snapshots_does_not_skip_their_records()
    {
        var world = Start(ClusterLayout.StaticQuorum, takesSnapshots: true);
        var host = world.Hosts[1];
        host.Stop(isClean: true);
        host.AllowLoss();
        GetFiles(host).List(".checkpoint").ForEach(host.Disk.Delete);
        world.StartAll();
        Assert.Contains(host.Node!.Warnings, line => line.Contains("lacks records before offset", StringComparison.Ordinal));
    }

    private static OperatorWorld Start(ClusterLayout layout, bool takesSnapshots = false)
    {
        var world = new OperatorWorld(1, layout, takesSnapshots: takesSnapshots);
        world.StartAll();
        world.AddTopic("orders");
        while (takesSnapshots && world.Hosts.Any(host => GetFiles(host).Paths[0].EndsWith($"{0:D20}.log", StringComparison.Ordinal)))
        {
            world.AddTopic($"more{world.Topics.Count}");
        }

        return world;
    }

    private static SegmentFiles GetFiles(OperatedHost host) => new(host.Disk, Directory);

    private static byte[] StopAndCorrupt(OperatedHost host)
    {
        host.Stop(isClean: true);
        host.AllowLoss();
        GetFiles(host).Flip(offset: 5);
        return GetFiles(host).Bytes;
    }
}
