using Barnabas.Messages;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;
using static Barnabas.Simulation.Healing.HealingWorld;
using Condition = Barnabas.Messages.DescribeStatisticsResponse.Condition;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that brokers report their faults with the actual action, including faults that ended before any request.</summary>
[Trait("Category", "Slow")]
public sealed class ConditionTests
{
    [Theory]
    [InlineData(LastingFault.HungDataDisk, ConditionKind.DiskHung, "other brokers took over")]
    [InlineData(LastingFault.HungDisk, ConditionKind.Disconnected, "refused connections")]
    [InlineData(LastingFault.SlowDisk, ConditionKind.DiskSlow, "other brokers took over")]
    [InlineData(LastingFault.Unreachable, ConditionKind.LinkBroken, "no partition depended")]
    public void Fault_is_remembered_after_its_end(LastingFault fault, ConditionKind kind, string action) =>
        Run(
            0,
            world =>
            {
                var host = FindLeader(world);
                Assert.Empty(List(host, kind));
                LastingFaults.Begin(world, host, fault);
                world.RunFor(fault == LastingFault.SlowDisk ? 25_000 : 10_000);
                world.Network.Heal();
                host.Loops.Hang(ThreadKind.None);
                host.Loops.DiskDelayUs = 0;
                world.RunFor(15_000);
                Assert.NotEmpty(List(host, kind));
                Assert.Equal(fault == LastingFault.SlowDisk, List(host, ConditionKind.DiskSlow).Count > 0);
                Assert.All(List(host, kind), each => Assert.True(each.EndedMs > each.SinceMs && each.Action.Contains(action), each.Action));
            },
            ClusterKind.DedicatedControllers
        );

    [Theory]
    [InlineData(true, "none, because other brokers shared the fault")]
    [InlineData(false, "none, because barnabas.healing.enable is false")]
    public void Directory_that_is_not_demoted_is_critical_and_names_the_reason(bool isEnabled, string action) =>
        Run(
            0,
            world =>
            {
                world.Hosts.Take(world.Size).ToList().ForEach(host => LastingFaults.Begin(world, host, LastingFault.SlowDisk));
                world.RunFor(20_000);
                var slow = Assert.Single(List(FindLeader(world), ConditionKind.DiskSlow));
                Assert.Equal((-1, (sbyte)ConditionSeverity.Critical), (slow.EndedMs, slow.Severity));
                Assert.StartsWith(action, slow.Action);
            },
            ClusterKind.DedicatedControllers,
            settings: ("barnabas.healing.enable", isEnabled ? "true" : "false")
        );

    [Fact]
    public void Election_after_a_crash_of_all_replicas_is_reported() =>
        Run(
            0,
            world =>
            {
                var brokers = world.Hosts.Take(world.Size).ToList();
                brokers.ForEach(host => host.Stop(StopKind.ProcessCrash));
                world.RunFor(5_000);
                brokers.ForEach(host => host.Start());
                world.RunUntil(() => brokers.TrueForAll(host => host.Node!.IsOpen) && world.AreInSync(), "the brokers are back");
                Assert.Contains(brokers.SelectMany(host => List(host, ConditionKind.UncleanElection)), each =>
                    each is { Cause: "all replicas of t-0 had crashed", EndedMs: >= 0 }
                );
            },
            ClusterKind.DedicatedControllers
        );

    private static List<Condition> List(ClusterHost host, ConditionKind kind) =>
        host.Node!.Broker.Conditions.Describe().Conditions.FindAll(each => each.Kind == (sbyte)kind);
}
