using System.Net;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>Injects faults into the hosts and the network of a simulated cluster. Owned by the simulator's thread.</summary>
/// <param name="world">Advances the simulation.</param>
/// <param name="hosts">The hosts in ID order, brokers first.</param>
/// <param name="clients">The address of all clients.</param>
/// <param name="crashKind">The kind of crash that may hit several nodes concurrently.</param>
internal sealed class ClusterFaultInjector(WholeClusterWorld world, ClusterHost[] hosts, IPAddress clients, StopKind crashKind)
{
    public const string HandshakeInterrupted = "handshake interrupted",
        VoterRemoved = "voter removed",
        AlterPartitionDelayed = "AlterPartition delayed",
        LastIsrMemberLost = "last ISR member lost";

    private const int ShortageRecoveryMs = 3_000;

    // Recurring faults end with their round, because the next round's fault may be tolerable only in a healthy cluster.
    private int _round;

    /// <summary>The faults for a cluster that syncs.</summary>
    public PowerFaults Power => field ??= new PowerFaults(world, this);

    private Randomness Random => world.Random;

    private SimNetwork Network => world.Network;

    /// <summary>Injects one round of faults into a healthy cluster.</summary>
    public void InjectFaults()
    {
        if (world.Kind == ClusterKind.Authenticated)
        {
            InterruptAuthentication();
        }

        if (world.PowerFaultChance > 0 && Random.Chance(world.PowerFaultChance))
        {
            Power.Inject();
            return;
        }

        // The first two faults need a quorum that is independent of the brokers.
        switch (Random.Next(10))
        {
            case < 2 when world.Kind == ClusterKind.DedicatedControllers:
                DelayAlterPartition();
                break;
            case < 6 when world.Kind == ClusterKind.DedicatedControllers && world.IsElrEnabled:
                LoseLastIsrMember();
                break;
            case < 3 or 9:
                InjectPowerLoss();
                break;
            default:
                InjectRandomFaults();
                break;
        }
    }

    /// <summary>Heals the network, restores disk speed and restarts all stopped nodes.</summary>
    public void Heal()
    {
        _round++;
        Network.Heal();
        foreach (var host in hosts)
        {
            (host.Loops.Slowness, host.Loops.PausedUntilUs, host.Wire.MaxDelayUs) = (1, 0, SimTransport.DefaultMaxDelayUs);
            (host.Disk.Shortage, host.Disk.FreeBytes, host.Loops.DiskDelayUs) = (null, SimDisk.AmpleBytes, 0);
            host.Loops.Hang(ThreadKind.None);
            if (host.Node is null)
            {
                host.Start();
            }
        }

        world.RunUnderLoad(0);
    }

    /// <summary>Restarts a node to cause TLS handshakes, and isolates a node in the middle of one.</summary>
    public void InterruptHandshake()
    {
        var host = Pick();
        host.Stop(StopKind.ProcessCrash);
        host.Start();
        ClusterHost? target = null;
        world.RunUntil(() => (target = Array.Find(hosts, each => each.Node!.HandshakeCount > 0)) is not null, "a TLS handshake starts");
        for (var steps = Random.Next(20); steps > 0 && target!.Node!.HandshakeCount > 0; steps--)
        {
            world.Step();
        }

        world.Log($"node {target!.Id} is isolated during {target.Node!.HandshakeCount} handshakes");
        for (var lost = target.Node.HandshakeCount; lost > 0; lost--)
        {
            world.Faults.Add(HandshakeInterrupted);
        }

        Disconnect(target, hosts.Select(peer => peer.Address).Append(clients));
        world.RunFor(Random.Next(1500));
        Network.Heal();
    }

    // Authentication is short, so the fault must be timed to its first message. Nodes reauthenticate just as often and meet the other
    // faults by chance.
    private void InterruptAuthentication()
    {
        var begun = world.Sasl.StartedCount;
        world.RunUntil(() => world.Sasl.StartedCount > begun, "a client reauthenticates");
        world.Log("clients are disconnected during authentication");
        Array.ForEach(hosts, host => Network.Block(host.Address, clients));
        world.RunFor(Random.Next(3000));
    }

    // Only one host loses power, because min.insync.replicas=2 tolerates no more. Without eligible leader replicas, it must not be the last
    // ISR member either, so pending ISR changes settle first.
    private void InjectPowerLoss()
    {
        if (!world.IsElrEnabled)
        {
            EndShortages();
            world.RunFor(WholeClusterWorld.SettledMs);
        }

        var host = Pick();
        AwaitUnreplicatedRecords(host);

        // The quorum tolerates the loss of only one voter's state.
        var isLastMember = hosts
            .SelectMany(each => each.Node?.Image.Topics.All ?? [])
            .Any(topic =>
                topic.Partitions.Any(partition => partition.Replicas.Length > 1 && partition.Isr is [var only] && only == host.Id)
            );
        InjectPowerLoss(host, mayLoseDisk: world.AreAllVoters && (world.IsElrEnabled || !isLastMember));
        RunForRandomTime(3000);
        if (Random.Chance(0.4))
        {
            // Lose power again while the node recovers, joins or catches up.
            host.CrashDuringDiskIo(StopKind.PowerLoss);
        }
    }

    // A shortage removes replicas from the ISR, and makes their shutdown unclean. Some faults are tolerable only without that.
    private void EndShortages()
    {
        Array.ForEach(hosts, host => host.Disk.Shortage = null);
        if (world.IsNearShortage)
        {
            world.RunFor(ShortageRecoveryMs);
        }
    }

    // Discards unflushed data, and sometimes the whole disk.
    private void InjectPowerLoss(ClusterHost host, bool mayLoseDisk)
    {
        host.Stop(StopKind.PowerLoss);
        if (Random.Chance(0.4) && mayLoseDisk)
        {
            host.LoseDisk();
        }
    }

    // Delays a leader's AlterPartition request until the follower that it adds has lost its records and restarted.
    public void DelayAlterPartition()
    {
        var leader = PickLeader();
        var follower = hosts[(leader.Id + Random.Next(world.Size - 1)) % world.Size];
        var controllers = hosts[world.Size..];
        follower.Stop(StopKind.ProcessCrash);
        RestartFollower();
        world.RunFor(20);
        world.Faults.Add(AlterPartitionDelayed);
        world.Log($"node {follower.Id} catches up with node {leader.Id}, which cannot reach the controllers");
        Array.ForEach(controllers, controller => Network.Block(leader.Address, controller.Address));
        Network.Heal(follower.Address, leader.Address);
        world.RunFor(Random.Next(400));
        var isExposed = CanBecomeLastIsrMember();
        InjectPowerLoss(follower, mayLoseDisk: world.IsElrEnabled || !isExposed);
        RestartFollower();
        Array.ForEach(controllers, controller => Network.Heal(leader.Address, controller.Address));
        if (isExposed && world.IsElrEnabled)
        {
            // If the last leader has lost its disk, a single other replica needs an operator once it has crashed.
            world.RunUntil(() => ListPartitions().All(partition => partition.Leader >= 0), "the eligible replica is elected");
        }

        world.RunUnderLoad(Random.Next(100));
        leader.Stop(StopKind.ProcessCrash);
        RunForRandomTime(1000);

        // After a reassignment to two replicas, the isolated leader may be the only other member, and can be fenced first.
        bool CanBecomeLastIsrMember() =>
            ListPartitions()
                .Any(partition => partition.Isr.Contains(follower.Id) && partition.Isr.All(id => id == follower.Id || id == leader.Id));

        IEnumerable<PartitionImage> ListPartitions() =>
            controllers.SelectMany(controller => controller.Node?.Image.Topics.All ?? []).SelectMany(topic => topic.Partitions);

        void RestartFollower()
        {
            Network.Block(follower.Address, leader.Address);
            follower.Start();
            world.RunUntil(() => follower.Node!.IsOpen, $"node {follower.Id} restarts");
        }
    }

    // All brokers but one leave with their data intact. The last ISR member then loses power and restarts before the others.
    public void LoseLastIsrMember()
    {
        EndShortages();
        var last = hosts[Random.Next(world.Size)];
        var topicCount = CountTopics();
        foreach (var other in hosts[..world.Size].Where(other => other != last))
        {
            if (Random.Chance(0.7))
            {
                other.Stop(StopKind.Clean);
            }
            else
            {
                Isolate(other);
                world.RunFor(WholeClusterWorld.SettledMs, () => last.Node!.Image.Brokers.Find(other.Id)!.IsFenced);
            }
        }

        world.Faults.Add(LastIsrMemberLost);

        // A new topic, or one that a failback has just recreated, may never have had another ISR member. Only an unclean election would
        // recover it.
        InjectPowerLoss(last, mayLoseDisk: !world.Checker.IsTopicTruncated && CountTopics() == topicCount);
        last.Start();
        world.RunUntil(() => last.Node!.IsOpen, $"node {last.Id} restarts");
        RunForRandomTime(1000);

        int? CountTopics() => hosts.Max(host => host.Node?.Image.Topics.Count);
    }

    // A crash without data loss is tolerable at any time, even on all nodes.
    private void InjectRandomFaults()
    {
        if (world.Kind == ClusterKind.DynamicQuorum)
        {
            RemoveVoter();
        }

        // The loop below alone would draw each kind too rarely for a short campaign.
        Degrade(Pick());
        if (Random.Chance(0.7))
        {
            DeposeLeader();
        }

        for (var i = 1 + Random.Next(4); i > 0; i--)
        {
            var host = Pick();
            if (Random.Chance(0.15))
            {
                host.CrashDuringDiskIo(crashKind);
            }
            else if (host.Node is null)
            {
                host.Start();
            }
            else if (Random.Chance(0.15))
            {
                world.Log("the network is healed");
                Network.Heal();
            }
            else
            {
                AwaitUnreplicatedRecords(host);
                InjectFaults(host);
            }

            RunForRandomTime(3000);
        }
    }

    // Crashes, pauses or isolates a leader until another node takes over.
    private void DeposeLeader()
    {
        var leader = PickLeader();
        var led = GetLedReplicas(leader).ConvertAll(replica => replica.Partition.Partition);
        AwaitUnreplicatedRecords(leader);
        switch (Random.Next(8))
        {
            case 0:
                PauseProcess(leader);
                break;
            case 1:
                Isolate(leader);
                break;
            default:
                leader.Stop(crashKind);
                break;
        }

        world.RunFor(WholeClusterWorld.SettledMs, () =>
            Array.Exists(hosts, other =>
                other != leader && GetLedReplicas(other).Exists(replica => led.Contains(replica.Partition.Partition))
            )
        );
    }

    // Removes any voter, possibly the leader. The next fault may prevent the change from committing. The voter rejoins automatically.
    private void RemoveVoter()
    {
        if (Array.Find(hosts, host => host.Node!.QuorumLeaderEpoch is not null) is not { } leader)
        {
            return;
        }

        var key = hosts[Random.Next(hosts.Length)].Node!.Key;
        var request = new RemoveRaftVoterRequest
        {
            ClusterId = leader.Node!.ClusterId,
            VoterId = key.Id,
            VoterDirectoryId = key.DirectoryId,
        };
        world.Send<RemoveRaftVoterResponse>(request, leader.Id, 9093, reply =>
        {
            world.Log($"removing voter {key.Id}: {reply?.ErrorCode}");
            if (reply?.ErrorCode == ErrorCode.None)
            {
                world.Faults.Add(VoterRemoved);
            }
        });
        world.RunFor(Random.Next(100));
    }

    private void RunForRandomTime(int maxMs) => world.RunFor(Random.Next(Random.Chance(0.5) ? 300 : maxMs));

    // Prefers a partition leader.
    private ClusterHost Pick() => Random.Chance(0.3) ? hosts[Random.Next(hosts.Length)] : PickLeader();

    /// <summary>Returns a leader of the faulted topic, or any broker if there is none.</summary>
    public ClusterHost PickLeader() =>
        Array.FindAll(hosts, host => GetLedReplicas(host).Count > 0) is { Length: > 0 } leaders
            ? leaders[Random.Next(leaders.Length)]
            : hosts[Random.Next(world.Size)];

    /// <summary>Returns the replicas of the faulted topic that a host leads.</summary>
    public List<Replica> GetLedReplicas(ClusterHost host) =>
        host.Node?.Replicas.FindAll(replica => replica.Partition.Topic == world.FaultedTopic && replica.State.IsLeader) ?? [];

    /// <summary>Times the next fault to a moment when the leader has unreplicated records.</summary>
    public void AwaitUnreplicatedRecords(ClusterHost host)
    {
        var led = GetLedReplicas(host)
            .ConvertAll(replica =>
                (
                    Leader: replica,
                    Others: world.GetReplicas(replica.Partition.Partition, world.FaultedTopic).Where(other => other != replica).ToList()
                )
            );
        world.RunUnderLoad(led.Count > 0 ? 300 : 0, () =>
            led.Exists(each => each.Others.TrueForAll(other => other.View.LogEndOffset < each.Leader.View.LogEndOffset))
        );
    }

    private void InjectFaults(ClusterHost host)
    {
        switch (Random.Next(11))
        {
            case 0 when host.Node!.IsOpen:
                host.Stop(StopKind.Clean);
                break;
            case <= 3:
                host.Stop(crashKind);
                break;
            case 4:
                Isolate(host);
                break;
            default:
                Degrade(host);
                break;
        }
    }

    // The metadata may be on another disk.
    private void HangDisk(ClusterHost host)
    {
        world.Faults.Add("hung disk");
        world.Log($"node {host.Id} has a hung disk");
        host.Loops.Hang(Random.Chance(0.5) ? ThreadKind.Io | ThreadKind.Disk : ~ThreadKind.Watchdog);
        world.Events.After(Random.Next(3 * ClusterHost.StallTimeoutMs * 1000), () => host.Loops.Hang(ThreadKind.None));
    }

    // These faults leave the node running and connected to most of the cluster.
    private void Degrade(ClusterHost host)
    {
        switch (Random.Next(7))
        {
            case 6:
                HangDisk(host);
                break;
            case 0:
                world.Faults.Add("slow disk");
                world.Log($"node {host.Id} has a slow disk");
                host.Loops.Slowness = 30;
                break;
            case 1:
                // The clock may lag the clients' clock, but not so far that the broker rejects their timestamps as being in the future.
                var aheadMs = Random.Next(86_400_000) - 3_000_000;
                world.Faults.Add("clock jump");
                world.Log($"the clock of node {host.Id} is set ahead by {aheadMs} ms");
                host.TrustedTime.Jump(world.Clock.WallMs + aheadMs - host.Clock.WallMs);
                break;
            case 2:
                var other = hosts[Random.Next(hosts.Length)];
                world.Faults.Add("one-way partition");
                world.Log($"traffic from node {host.Id} to node {other.Id} is blocked");
                Network.Block(host.Address, other.Address);
                Flap(host, other, Random.Next(3) * 4);
                break;
            case 3:
                PauseProcess(host);
                break;
            case 4:
                world.Faults.Add("slow link");
                world.Log($"node {host.Id} has a slow network");
                host.Wire.MaxDelayUs = 20_000 + Random.Next(400_000);
                break;
            default:
                world.Faults.Add("connections broken");
                world.Log($"the connections of node {host.Id} break");
                BreakConnections(host, 40);
                break;
        }
    }

    private void PauseProcess(ClusterHost host)
    {
        world.Faults.Add("pause");
        world.Log($"node {host.Id} pauses");
        host.Loops.PausedUntilUs = host.Clock.MonotonicUs + Random.Next(5_000_000);
    }

    // Data in flight is lost, so some requests take effect without a response.
    private void BreakConnections(ClusterHost host, int times)
    {
        if (times > 0)
        {
            host.Wire.BreakOne();
            ScheduleInRound(Random.Next(50_000), () => BreakConnections(host, times - 1));
        }
    }

    private void Isolate(ClusterHost host)
    {
        world.Faults.Add("isolation");
        world.Log($"node {host.Id} is isolated");
        Disconnect(host, hosts.Select(peer => peer.Address));
    }

    private void Disconnect(ClusterHost host, IEnumerable<IPAddress> others)
    {
        foreach (var other in others)
        {
            Network.Block(host.Address, other);
            Network.Block(other, host.Address);
        }
    }

    // Each brief recovery delivers the delayed data.
    private void Flap(ClusterHost from, ClusterHost to, int times)
    {
        if (times > 0)
        {
            ScheduleInRound(Random.Next(400_000), () =>
            {
                world.Log($"the link from node {from.Id} to node {to.Id} flaps");
                Network.Heal();
                Network.Block(from.Address, to.Address);
                Flap(from, to, times - 1);
            });
        }
    }

    private void ScheduleInRound(long afterUs, Action fault)
    {
        var round = _round;
        world.Events.After(afterUs, () =>
        {
            if (round == _round)
            {
                fault();
            }
        });
    }
}
