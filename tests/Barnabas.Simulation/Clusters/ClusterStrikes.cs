using System.Net;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>What happens to the machines of a whole cluster, and to the cables between them. Owned by the world.</summary>
/// <param name="world">Lets time pass.</param>
/// <param name="machines">By their ids, brokers first.</param>
/// <param name="clients">Where all clients are.</param>
/// <param name="death">How those end that may all die at once.</param>
internal sealed class ClusterStrikes(WholeClusterWorld world, ClusterMachine[] machines, IPAddress clients, StopKind death)
{
    public const string GreetingLost = "greeting lost", VoterRemoved = "voter removed", ProposalHeld = "proposal held up",
        LastOneLost = "last one in sync lost";

    // Faults that go on by themselves end with their round: the next may be one that is borne only where nothing else is wrong.
    private int _round;

    private Randomness Random => world.Random;

    private SimNetwork Network => world.Network;

    /// <summary>One round of faults, on a cluster that is whole.</summary>
    public void Strike()
    {
        if (world.Kind == ClusterKind.LoggedIn)
        {
            CutLogin();
        }

        // The first two need a quorum that goes on whatever happens to brokers.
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

    /// <summary>All cables carry, all disks are fast, and all processes run.</summary>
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

    /// <summary>Whoever comes back greets others, and is greeted. One of them is cut off from all for a while, some steps into a handshake.</summary>
    public void CutGreeting()
    {
        var machine = Pick();
        machine.Stop(StopKind.ProcessDeath);
        machine.Start();
        ClusterMachine? greeted = null;
        world.Until(() => (greeted = Array.Find(machines, each => each.Node!.GuestCount > 0)) is not null, "somebody greets a node");
        for (var steps = Random.Next(20); steps > 0 && greeted!.Node!.GuestCount > 0; steps--)
        {
            world.Step();
        }

        world.Say($"{greeted!.Id} is cut off from {greeted.Node!.GuestCount} who greet it");
        for (var lost = greeted.Node.GuestCount; lost > 0; lost--)
        {
            world.Faults.Add(GreetingLost);
        }

        CutOff(greeted, machines.Select(peer => peer.Address).Append(clients));
        world.PlayFor(Random.Next(1500));
        Network.Heal();
    }

    // At the first word of a client's login, as that is short. Nodes log in at each other just as often, and meet whatever strikes them.
    private void CutLogin()
    {
        var begun = world.Login.Begun;
        world.Until(() => world.Login.Begun > begun, "a session ends");
        world.Say("clients are cut off in a login");
        Array.ForEach(machines, machine => Network.Cut(machine.Address, clients));
        world.PlayFor(Random.Next(3000));
    }

    // Of one machine at a time, as min.insync.replicas promises no more. Where eligible leaders are not kept it may not be the last one in sync
    // either, and who is in sync is known when what leaders had proposed before is settled.
    private void CutPower()
    {
        world.PlayFor(world.KeepsEligible ? 0 : WholeClusterWorld.SettledMs);
        var machine = Pick();
        AwaitRecordsOf(machine);

        // A quorum bears the loss of one vote.
        CutPower(machine, mayLoseDisk: world.AllVote);
        Pause(3000);
        if (Random.Chance(0.4))
        {
            // Again, while it recovers, joins or catches up.
            machine.DieAtWork(StopKind.PowerCut);
        }
    }

    // It takes what was not flushed, and sometimes the disk with it.
    private void CutPower(ClusterMachine machine, bool mayLoseDisk)
    {
        machine.Stop(StopKind.PowerCut);
        if (Random.Chance(0.4) && mayLoseDisk)
        {
            machine.LoseDisk();
        }
    }

    // A leader proposes a follower that has caught up. The controller hears of it only when that one has lost its records and is back.
    public void HoldProposal()
    {
        var leader = Leader();
        var follower = machines[(leader.Id + Random.Next(world.Size - 1)) % world.Size];
        var controllers = machines[world.Size..];
        follower.Stop(StopKind.ProcessDeath);
        ComeBack();
        world.PlayFor(20);
        world.Faults.Add(ProposalHeld);
        world.Say($"{follower.Id} catches up with {leader.Id}, from which nothing comes to controllers");
        Array.ForEach(controllers, controller => Network.Cut(leader.Address, controller.Address));
        Network.Heal(follower.Address, leader.Address);
        world.PlayFor(Random.Next(400));
        CutPower(follower, mayLoseDisk: true);
        ComeBack();
        Array.ForEach(controllers, controller => Network.Heal(leader.Address, controller.Address));
        world.Hurry(Random.Next(100));
        leader.Stop(StopKind.ProcessDeath);
        Pause(1000);

        void ComeBack()
        {
            Network.Cut(follower.Address, leader.Address);
            follower.Start();
            world.Until(() => follower.Node!.IsOpen, $"{follower.Id} is back");
        }
    }

    // All brokers but one go, with all that they have. The last one loses its power, and is back before them.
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
        world.Until(() => last.Node!.IsOpen, $"{last.Id} is back");
        Pause(1000);
    }

    // Whoever dies without losing its disk may do so at any time, and so may all.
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
                world.Say("all is healed");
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

    // A leader dies, stands still or is cut off, and stays so until another one leads.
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

    // The leader too, and what comes next may keep that from being committed. It asks for its vote again by itself.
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
            world.Say($"{key.Id} is to vote no more: {reply?.ErrorCode}");
            if (reply?.ErrorCode == ErrorCode.None)
            {
                world.Faults.Add(VoterRemoved);
            }
        });
        world.PlayFor(Random.Next(100));
    }

    private void Pause(int msMax) => world.PlayFor(Random.Next(Random.Chance(0.5) ? 300 : msMax));

    // Often one that leads.
    private ClusterMachine Pick() => Random.Chance(0.3) ? machines[Random.Next(machines.Length)] : Leader();

    // Any broker where none leads.
    private ClusterMachine Leader() => Array.FindAll(machines, machine => Led(machine).Count > 0) is { Length: > 0 } leaders
        ? leaders[Random.Next(leaders.Length)]
        : machines[Random.Next(world.Size)];

    private static List<Replica> Led(ClusterMachine machine) =>
        machine.Node?.Held.FindAll(replica => replica.Partition.Topic == WholeClusterWorld.Topic && replica.State.IsLeader) ?? [];

    // A fault comes just when a leader has records that nobody else has.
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
                world.Say($"{machine.Id} has a slow disk");
                machine.Loops.Slowness = 30;
                break;
            case 5:
                // Behind the clients' clock by less than what a broker takes for the future.
                var aheadMs = Random.Next(86_400_000) - 3_000_000;
                world.Faults.Add("clock set");
                world.Say($"the clock of {machine.Id} goes ahead by {aheadMs} ms");
                machine.Clock.JumpWall(world.Clock.WallMs + aheadMs - machine.Clock.WallMs);
                break;
            case 6:
                var other = machines[Random.Next(machines.Length)];
                world.Faults.Add("one way cut");
                world.Say($"nothing comes from {machine.Id} to {other.Id}");
                Network.Cut(machine.Address, other.Address);
                Flap(machine, other, Random.Next(3) * 4);
                break;
            case 7:
                StandStill(machine);
                break;
            case 8:
                world.Faults.Add("slow link");
                world.Say($"{machine.Id} has slow links");
                machine.Wire.DelayUsMax = 20_000 + Random.Next(400_000);
                break;
            case 9:
                world.Faults.Add("connections broken");
                world.Say($"connections of {machine.Id} break");
                BreakConnections(machine, 40);
                break;
            default:
                Isolate(machine);
                break;
        }
    }

    private void StandStill(ClusterMachine machine)
    {
        world.Faults.Add("standstill");
        world.Say($"{machine.Id} stands still");
        machine.Loops.StillUntilUs = machine.Clock.MonotonicUs + Random.Next(5_000_000);
    }

    // What was on its way is lost, so that requests take effect whose answers never come.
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
        world.Faults.Add("alone");
        world.Say($"{machine.Id} is alone");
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

    // What was held up arrives each time.
    private void Flap(ClusterMachine from, ClusterMachine to, int times)
    {
        if (times > 0)
        {
            InThisRound(Random.Next(400_000), () =>
            {
                world.Say($"the cable from {from.Id} to {to.Id} flaps");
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
