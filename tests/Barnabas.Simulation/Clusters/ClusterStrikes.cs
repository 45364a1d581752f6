using System.Net;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>Injects faults into the hosts and the network of a simulated cluster. Owned by the world.</summary>
/// <param name="world">Advances the simulation.</param>
/// <param name="machines">The hosts in ID order, brokers first.</param>
/// <param name="clients">The address of all clients.</param>
/// <param name="death">The kind of crash that may hit several nodes concurrently.</param>
internal sealed class ClusterStrikes(WholeClusterWorld world, ClusterMachine[] machines, IPAddress clients, StopKind death)
{
    public const string GreetingLost = "handshake interrupted", VoterRemoved = "voter removed", ProposalHeld = "AlterPartition delayed",
        LastOneLost = "last ISR member lost";

    // Recurring faults end with their round, because the next round's fault may be tolerable only in a healthy cluster.
    private int _round;

    private Randomness Random => world.Random;

    private SimNetwork Network => world.Network;

    /// <summary>Injects one round of faults into a healthy cluster.</summary>
    public void Strike()
    {
        if (world.Kind == ClusterKind.LoggedIn)
        {
            CutLogin();
        }

        // The first two faults need a quorum that is independent of the brokers.
        switch (Random.Next(10))
        {
            case < 2 when world.Kind == ClusterKind.Apart:
                HoldProposal();
                break;
            case < 6 when world.Kind == ClusterKind.Apart && world.KeepsEligible:
                LoseLastOne();
                break;
            case < 3 or 9:
                CutPower();
                break;
            default:
                StrikeAll();
                break;
        }
    }

    /// <summary>Heals the network, restores disk speed and restarts all stopped nodes.</summary>
    public void Heal()
    {
        _round++;
        Network.Heal();
        foreach (var machine in machines)
        {
            (machine.Loops.Slowness, machine.Loops.StillUntilUs, machine.Wire.DelayUsMax) = (1, 0, SimWire.UsualDelayUsMax);
            if (machine.Node is null)
            {
                machine.Start();
            }
        }

        world.Hurry(0);
    }

    /// <summary>Restarts a node to cause TLS handshakes, and isolates a node in the middle of one.</summary>
    public void CutGreeting()
    {
        var machine = Pick();
        machine.Stop(StopKind.ProcessCrash);
        machine.Start();
        ClusterMachine? greeted = null;
        world.Until(() => (greeted = Array.Find(machines, each => each.Node!.GuestCount > 0)) is not null, "a TLS handshake starts");
        for (var steps = Random.Next(20); steps > 0 && greeted!.Node!.GuestCount > 0; steps--)
        {
            world.Step();
        }

        world.Say($"node {greeted!.Id} is isolated during {greeted.Node!.GuestCount} handshakes");
        for (var lost = greeted.Node.GuestCount; lost > 0; lost--)
        {
            world.Faults.Add(GreetingLost);
        }

        CutOff(greeted, machines.Select(peer => peer.Address).Append(clients));
        world.PlayFor(Random.Next(1500));
        Network.Heal();
    }

    // Authentication is short, so the fault must be timed to its first message. Nodes reauthenticate just as often and meet the other
    // faults by chance.
    private void CutLogin()
    {
        var begun = world.Login.Begun;
        world.Until(() => world.Login.Begun > begun, "a client reauthenticates");
        world.Say("clients are disconnected during authentication");
        Array.ForEach(machines, machine => Network.Cut(machine.Address, clients));
        world.PlayFor(Random.Next(3000));
    }

    // Only one host loses power, because min.insync.replicas=2 tolerates no more. Without eligible leader replicas, it must not be the last
    // ISR member either, so pending ISR changes settle first.
    private void CutPower()
    {
        world.PlayFor(world.KeepsEligible ? 0 : WholeClusterWorld.SettledMs);
        var machine = Pick();
        AwaitRecordsOf(machine);

        // The quorum tolerates the loss of only one voter's state.
        CutPower(machine, mayLoseDisk: world.AllVote);
        Pause(3000);
        if (Random.Chance(0.4))
        {
            // Lose power again while the node recovers, joins or catches up.
            machine.DieAtWork(StopKind.PowerLoss);
        }
    }

    // Discards unflushed data, and sometimes the whole disk.
    private void CutPower(ClusterMachine machine, bool mayLoseDisk)
    {
        machine.Stop(StopKind.PowerLoss);
        if (Random.Chance(0.4) && mayLoseDisk)
        {
            machine.LoseDisk();
        }
    }

    // Delays a leader's AlterPartition request until the follower that it adds has lost its records and restarted.
    public void HoldProposal()
    {
        var leader = Leader();
        var follower = machines[(leader.Id + Random.Next(world.Size - 1)) % world.Size];
        var controllers = machines[world.Size..];
        follower.Stop(StopKind.ProcessCrash);
        ComeBack();
        world.PlayFor(20);
        world.Faults.Add(ProposalHeld);
        world.Say($"node {follower.Id} catches up with node {leader.Id}, which cannot reach the controllers");
        Array.ForEach(controllers, controller => Network.Cut(leader.Address, controller.Address));
        Network.Heal(follower.Address, leader.Address);
        world.PlayFor(Random.Next(400));
        CutPower(follower, mayLoseDisk: true);
        ComeBack();
        Array.ForEach(controllers, controller => Network.Heal(leader.Address, controller.Address));
        world.Hurry(Random.Next(100));
        leader.Stop(StopKind.ProcessCrash);
        Pause(1000);

        void ComeBack()
        {
            Network.Cut(follower.Address, leader.Address);
            follower.Start();
            world.Until(() => follower.Node!.IsOpen, $"node {follower.Id} restarts");
        }
    }

    // All brokers but one leave with their data intact. The last ISR member then loses power and restarts before the others.
    public void LoseLastOne()
    {
        var last = machines[Random.Next(world.Size)];
        foreach (var other in machines[..world.Size].Where(other => other != last))
        {
            if (Random.Chance(0.7))
            {
                other.Stop(StopKind.Clean);
            }
            else
            {
                Isolate(other);
                world.PlayFor(WholeClusterWorld.SettledMs, () => last.Node!.Image.Brokers.Find(other.Id)!.IsFenced);
            }
        }

        world.Faults.Add(LastOneLost);
        CutPower(last, mayLoseDisk: true);
        last.Start();
        world.Until(() => last.Node!.IsOpen, $"node {last.Id} restarts");
        Pause(1000);
    }

    // A crash without data loss is tolerable at any time, even on all nodes.
    private void StrikeAll()
    {
        if (world.Kind == ClusterKind.Unnamed)
        {
            RemoveVoter();
        }

        if (Random.Chance(0.7))
        {
            Depose();
        }

        for (var i = 1 + Random.Next(4); i > 0; i--)
        {
            var machine = Pick();
            if (Random.Chance(0.15))
            {
                machine.DieAtWork(death);
            }
            else if (machine.Node is null)
            {
                machine.Start();
            }
            else if (Random.Chance(0.15))
            {
                world.Say("the network is healed");
                Network.Heal();
            }
            else
            {
                AwaitRecordsOf(machine);
                Strike(machine);
            }

            Pause(3000);
        }
    }

    // Crashes, pauses or isolates a leader until another node takes over.
    private void Depose()
    {
        var leader = Leader();
        var led = Led(leader).ConvertAll(replica => replica.Partition.Partition);
        AwaitRecordsOf(leader);
        switch (Random.Next(8))
        {
            case 0:
                StandStill(leader);
                break;
            case 1:
                Isolate(leader);
                break;
            default:
                leader.Stop(death);
                break;
        }

        world.PlayFor(WholeClusterWorld.SettledMs, () => Array.Exists(
            machines, other => other != leader && Led(other).Exists(replica => led.Contains(replica.Partition.Partition))));
    }

    // Removes any voter, possibly the leader. The next fault may prevent the change from committing. The voter rejoins automatically.
    private void RemoveVoter()
    {
        if (Array.Find(machines, machine => machine.Node!.LedEpoch is not null) is not { } leader)
        {
            return;
        }

        var key = machines[Random.Next(machines.Length)].Node!.Key;
        var request = new RemoveRaftVoterRequest { ClusterId = leader.Node!.ClusterId, VoterId = key.Id, VoterDirectoryId = key.DirectoryId };
        world.Send<RemoveRaftVoterResponse>(request, leader.Id, 9093, reply =>
        {
            world.Say($"removing voter {key.Id}: {reply?.ErrorCode}");
            if (reply?.ErrorCode == ErrorCode.None)
            {
                world.Faults.Add(VoterRemoved);
            }
        });
        world.PlayFor(Random.Next(100));
    }

    private void Pause(int msMax) => world.PlayFor(Random.Next(Random.Chance(0.5) ? 300 : msMax));

    // Prefers a partition leader.
    private ClusterMachine Pick() => Random.Chance(0.3) ? machines[Random.Next(machines.Length)] : Leader();

    // Returns any broker if there is no leader.
    private ClusterMachine Leader() => Array.FindAll(machines, machine => Led(machine).Count > 0) is { Length: > 0 } leaders
        ? leaders[Random.Next(leaders.Length)]
        : machines[Random.Next(world.Size)];

    private static List<Replica> Led(ClusterMachine machine) =>
        machine.Node?.Held.FindAll(replica => replica.Partition.Topic == WholeClusterWorld.Topic && replica.State.IsLeader) ?? [];

    // Times the next fault to a moment when the leader has unreplicated records.
    private void AwaitRecordsOf(ClusterMachine machine)
    {
        var led = Led(machine).ConvertAll(replica =>
            (Leader: replica, Others: world.ReplicasOf(replica.Partition.Partition).Where(other => other != replica).ToList()));
        world.Hurry(
            led.Count > 0 ? 300 : 0,
            () => led.Exists(each => each.Others.TrueForAll(other => other.View.LogEndOffset < each.Leader.View.LogEndOffset)));
    }

    private void Strike(ClusterMachine machine)
    {
        switch (Random.Next(11))
        {
            case 0 when machine.Node!.IsOpen:
                machine.Stop(StopKind.Clean);
                break;
            case <= 3:
                machine.Stop(death);
                break;
            case 4:
                world.Faults.Add("slow disk");
                world.Say($"node {machine.Id} has a slow disk");
                machine.Loops.Slowness = 30;
                break;
            case 5:
                // The clock may lag the clients' clock, but not so far that the broker rejects their timestamps as being in the future.
                var aheadMs = Random.Next(86_400_000) - 3_000_000;
                world.Faults.Add("clock jump");
                world.Say($"the clock of node {machine.Id} is set ahead by {aheadMs} ms");
                machine.Clock.JumpWall(world.Clock.WallMs + aheadMs - machine.Clock.WallMs);
                break;
            case 6:
                var other = machines[Random.Next(machines.Length)];
                world.Faults.Add("one-way partition");
                world.Say($"traffic from node {machine.Id} to node {other.Id} is blocked");
                Network.Cut(machine.Address, other.Address);
                Flap(machine, other, Random.Next(3) * 4);
                break;
            case 7:
                StandStill(machine);
                break;
            case 8:
                world.Faults.Add("slow link");
                world.Say($"node {machine.Id} has a slow network");
                machine.Wire.DelayUsMax = 20_000 + Random.Next(400_000);
                break;
            case 9:
                world.Faults.Add("connections broken");
                world.Say($"the connections of node {machine.Id} break");
                BreakConnections(machine, 40);
                break;
            default:
                Isolate(machine);
                break;
        }
    }

    private void StandStill(ClusterMachine machine)
    {
        world.Faults.Add("pause");
        world.Say($"node {machine.Id} pauses");
        machine.Loops.StillUntilUs = machine.Clock.MonotonicUs + Random.Next(5_000_000);
    }

    // Data in flight is lost, so some requests take effect without a response.
    private void BreakConnections(ClusterMachine machine, int times)
    {
        if (times > 0)
        {
            machine.Wire.BreakOne();
            InThisRound(Random.Next(50_000), () => BreakConnections(machine, times - 1));
        }
    }

    private void Isolate(ClusterMachine machine)
    {
        world.Faults.Add("isolation");
        world.Say($"node {machine.Id} is isolated");
        CutOff(machine, machines.Select(peer => peer.Address));
    }

    private void CutOff(ClusterMachine machine, IEnumerable<IPAddress> others)
    {
        foreach (var other in others)
        {
            Network.Cut(machine.Address, other);
            Network.Cut(other, machine.Address);
        }
    }

    // Each brief recovery delivers the delayed data.
    private void Flap(ClusterMachine from, ClusterMachine to, int times)
    {
        if (times > 0)
        {
            InThisRound(Random.Next(400_000), () =>
            {
                world.Say($"the link from node {from.Id} to node {to.Id} flaps");
                Network.Heal();
                Network.Cut(from.Address, to.Address);
                Flap(from, to, times - 1);
            });
        }
    }

    private void InThisRound(long afterUs, Action fault)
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
