using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Seams;
using static Barnabas.Simulation.Healing.HealingWorld;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that the clients of a cluster resume while a fault of one broker lasts, and that healing moves nothing else.</summary>
[Trait("Category", "Slow")]
public sealed class OutageTests
{
    private const int Seeds = 4;

    public static TheoryData<LastingFault, int> Targets =>
        new()
        {
            { LastingFault.HungDisk, 6_000 },
            { LastingFault.HungDataDisk, 6_000 },
            { LastingFault.SlowDisk, 25_000 },
            { LastingFault.LowSpace, 7_000 },
            { LastingFault.CutLink, 6_000 },
            { LastingFault.CutControllerLink, 6_000 },
            { LastingFault.Unreachable, 10_000 },
            { LastingFault.UnableToCall, 10_000 },
        };

    [Theory, MemberData(nameof(Targets))]
    public void Clients_resume_while_the_fault_lasts(LastingFault fault, int resumeMs)
    {
        for (var seed = 0UL; seed < Seeds; seed++)
        {
            Run(seed, world =>
            {
                LastingFaults.Begin(world, FindLeader(world), fault);
                world.RunFor(resumeMs);
                var leaders = ListLeaders(world);
                for (var second = 0; second < 15; second += 3)
                {
                    var startUs = world.Clock.MonotonicUs;
                    world.AwaitProgress();
                    var elapsedMs = (world.Clock.MonotonicUs - startUs) / 1000;
                    Invariant.Progress.Require(elapsedMs < 5_000, $"seed {seed}: the clients needed {elapsedMs} ms during {fault}");
                    world.RunFor(3_000 - elapsedMs);
                }

                Assert.Equal(leaders, ListLeaders(world));
            });
        }
    }

    [Theory, ConfigKey("barnabas.healing.enable")]
    [InlineData(LastingFault.HungDataDisk), InlineData(LastingFault.LowSpace), InlineData(LastingFault.CutLink)]
    [InlineData(LastingFault.SlowDisk), InlineData(LastingFault.Unreachable)]
    public void Nothing_is_demoted_if_healing_is_disabled(LastingFault fault) =>
        Run(
            0,
            world =>
            {
                var before = ListPartitions(world);
                LastingFaults.Begin(world, FindLeader(world), fault);
                world.RunFor(20_000);
                Assert.Equal(before, ListPartitions(world));

                // The log may be on the disk that hangs.
                FindLeader(world).Loops.Hang(ThreadKind.None);
                world.RunFor(100);
                Assert.Contains(FindLeader(world).Node!.Warnings, line =>
                    line.Contains("Check", StringComparison.Ordinal) || line.Contains("Free", StringComparison.Ordinal)
                );
            },
            ClusterKind.DedicatedControllers,
            settings: ("barnabas.healing.enable", "false")
        );

    [Theory, InlineData(LastingFault.SlowDisk), InlineData(LastingFault.LowSpace)]
    public void Nothing_moves_if_all_brokers_have_the_fault(LastingFault fault) =>
        Run(
            0,
            world =>
            {
                var before = ListPartitions(world);

                // The brokers notice a lack of space at different times, so the first may have left by then.
                world.Hosts.Take(world.Size).ToList().ForEach(host => LastingFaults.Begin(world, host, fault));
                world.RunFor(fault == LastingFault.LowSpace ? 7_000 : 0);
                before = fault == LastingFault.LowSpace ? ListPartitions(world) : before;
                world.RunFor(25_000);
                Assert.Equal(before, ListPartitions(world));
            },
            ClusterKind.DedicatedControllers
        );

    [Fact, ConfigKey("barnabas.healing.stall.timeout.ms")]
    public void Short_stalls_move_nothing() =>
        Run(
            0,
            world =>
            {
                var (before, host) = (ListPartitions(world), FindLeader(world));
                for (var stall = 0; stall < 10; stall++)
                {
                    host.Loops.Hang(ThreadKind.Io | ThreadKind.Disk);
                    world.RunFor(2_000);
                    host.Loops.Hang(ThreadKind.None);
                    world.RunFor(3_000);
                }

                Assert.Equal(before, ListPartitions(world));
            },
            ClusterKind.Combined,
            settings: ("barnabas.healing.stall.timeout.ms", "7000")
        );

    [Theory, InlineData(LastingFault.LowSpace), InlineData(LastingFault.HungDisk)]
    public void Replaced_leader_does_not_trust_its_session_while_its_metadata_is_outdated(LastingFault fault)
    {
        for (var seed = 0UL; seed < Seeds; seed++)
        {
            Run(
                seed,
                world =>
                {
                    var host = FindLeader(world);
                    LastingFaults.Begin(world, host, fault);
                    world.RunUntil(() => FindLeader(world) != host, "another broker leads");
                    var believesToLead = host.Node!.Image.Topics.Find(world.TopicId)!.Partitions[0].Leader == host.Id;
                    Assert.False(believesToLead && host.Node.HasValidSession, $"seed {seed}");
                },
                ClusterKind.Combined,
                settings: ("broker.session.timeout.ms", "9000")
            );
        }
    }

    // The fetches that were queued during the pause make the controller believe in its leadership.
    [Theory, InlineData(3_500), InlineData(5_500), InlineData(6_500), InlineData(14_000)]
    public void Controller_that_was_replaced_during_a_pause_does_not_renew_the_session_of_its_broker(int pauseMs)
    {
        for (var seed = 0UL; seed < Seeds; seed++)
        {
            Run(
                seed,
                world =>
                {
                    var host = world.Hosts.Single(each => each.Node!.Role.StartsWith("leader", StringComparison.Ordinal));
                    host.Loops.Hang(ThreadKind.Control);
                    world.RunFor(pauseMs);
                    world.Hosts.Where(other => other != host).ToList().ForEach(other => LastingFaults.Cut(world, host, other));
                    host.Loops.Hang(ThreadKind.None);
                    world.RunUntil(() => GetImage(world).Brokers.Find(host.Id)!.IsFenced, "the new controller fences the broker");
                    world.RunFor(3_000, () => host.Node!.HasValidSession);
                    Assert.False(host.Node!.HasValidSession, $"seed {seed}");
                    world.Network.Heal();
                },
                ClusterKind.Combined,
                settings:
                [
                    ("barnabas.healing.enable", "false"),
                    ("broker.session.timeout.ms", "9000"),
                    ("broker.heartbeat.interval.ms", "2000"),
                ]
            );
        }
    }

    [Theory, InlineData(LastingFault.LowSpace), InlineData(LastingFault.SlowDisk)]
    public void Demoted_broker_causes_little_work(LastingFault fault) => Run(0, world =>
        {
            var healthy = CountSteps();
            LastingFaults.Begin(world, FindLeader(world), fault);
            world.RunFor(25_000);
            Assert.InRange(CountSteps(), 0, 1.5 * healthy);

            long CountSteps()
            {
                var before = world.Steps;
                world.RunFor(10_000);
                return world.Steps - before;
            }
        });

    [Fact]
    public void Unreachable_leader_is_not_elected_again_until_a_follower_reaches_it() =>
        Run(
            0,
            world =>
            {
                var host = FindLeader(world);
                LastingFaults.Begin(world, host, LastingFault.Unreachable);
                world.RunFor(10_000);
                var leaders = ListLeaders(world);
                Assert.DoesNotContain(leaders, partition => partition.Leader == host.Id);
                world.RunFor(60_000);
                Assert.Equal(leaders, ListLeaders(world));
                world.Network.Heal();
                world.RunUntil(() => ListLeaders(world).Exists(partition => partition.Leader == host.Id), "the broker leads again");
            },
            ClusterKind.DedicatedControllers,
            settings: ("leader.imbalance.check.interval.seconds", "1")
        );
}
