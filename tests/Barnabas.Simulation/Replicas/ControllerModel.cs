using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// Models the controller's view of one partition: live nodes, leader and ISR. Elects only ISR members. Each node receives every state in
/// order, after a delay. Owned by the simulator's thread.
/// </summary>
internal sealed class ControllerModel(ReplicationWorld world, Randomness random)
{
    private readonly HashSet<int> _alive = [];

    // The latest registered incarnation of each node. Only that process receives states and counts as the node.
    private readonly Dictionary<int, int> _incarnations = [];
    private readonly Dictionary<int, long> _lastDeliveryUs = [];

    public int Leader { get; private set; } = -1;

    public int LeaderEpoch { get; private set; }

    public int PartitionEpoch { get; private set; }

    public List<int> Isr { get; private set; } = [1, 2, 3];

    /// <summary>The number of elections.</summary>
    public int Elections { get; private set; }

    /// <summary>Fences a node whose session has expired or that registers again.</summary>
    public void Fence(int id)
    {
        _alive.Remove(id);
        if (Isr.Contains(id) && Isr.Count > 1)
        {
            Isr = [.. Isr.Where(other => other != id)];
        }
        else if (Leader != id)
        {
            return;
        }

        PartitionEpoch++;
        if (Leader == id)
        {
            ElectAny();
        }

        Publish();
    }

    /// <summary>Registers a process that has started or resumed. It receives all states from now on.</summary>
    public void Register(int id, int incarnation)
    {
        _alive.Add(id);
        _incarnations[id] = incarnation;
        if (Leader < 0)
        {
            ElectAny();
        }

        Publish();
    }

    /// <summary>Whether the incarnation is the node's latest registered one.</summary>
    public bool IsCurrent(int id, int incarnation) => _incarnations.GetValueOrDefault(id) == incarnation;

    /// <summary>Handles a leader's ISR change. A rejection also publishes a new state.</summary>
    public void Alter(int leaderEpoch, int partitionEpoch, List<int> isr, bool isCurrent = true)
    {
        if ((leaderEpoch != LeaderEpoch || partitionEpoch != PartitionEpoch) && world.Bug != ReplicationBug.StaleIsrChangeAccepted)
        {
            // The newer state is already on its way to the leader.
            return;
        }

        PartitionEpoch++;
        if (isCurrent && isr.TrueForAll(id => _alive.Contains(id) || Isr.Contains(id)))
        {
            Isr = isr;
        }

        Publish();
    }

    /// <summary>Moves leadership to another live ISR member without any failure.</summary>
    public void MoveLeader()
    {
        var others = Isr.FindAll(id => id != Leader && _alive.Contains(id));
        if (others.Count > 0)
        {
            PartitionEpoch++;
            Elect(others[random.Next(others.Count)]);
            Publish();
        }
    }

    /// <summary>Returns the current partition state for a node.</summary>
    public ReplicaState GetState(int id, LogConfig config) => new(Leader, LeaderEpoch, PartitionEpoch, [.. Isr], 3, Leader == id, config);

    private void ElectAny()
    {
        var next = Isr.Find(_alive.Contains);
        if (next == 0 && world.Bug == ReplicationBug.OutOfSyncElected && _alive.Count > 0)
        {
            next = _alive.Min();
            Isr = [next];
        }

        if (next > 0 || Leader > 0)
        {
            PartitionEpoch++;
            Elect(next);
        }
    }

    private void Elect(int id)
    {
        Leader = id > 0 ? id : -1;
        LeaderEpoch += world.Bug == ReplicationBug.EpochNotRaised && LeaderEpoch > 0 ? 0 : 1;
        Elections++;
        world.Log($"controller: leader {Leader}, epoch {LeaderEpoch}, ISR {string.Join(' ', Isr)}");
    }

    private void Publish()
    {
        foreach (var node in world.Nodes.Where(node => _incarnations.ContainsKey(node.Id)))
        {
            var state = GetState(node.Id, node.Config);
            var incarnation = _incarnations[node.Id];
            var delayUs = random.Next(random.Chance(0.2) ? 60_000 : 3_000);
            var dueUs = Math.Max(_lastDeliveryUs.GetValueOrDefault(node.Id), world.Clock.MonotonicUs + delayUs);
            _lastDeliveryUs[node.Id] = dueUs + 1;
            world.Events.At(dueUs, () => node.ApplyState(incarnation, state));
        }
    }
}
