using Barnabas.Client;

namespace Barnabas.Operations.ReplicaBalancing;

/// <summary>A broker that may hold replicas after a plan.</summary>
/// <param name="Id">The broker ID.</param>
/// <param name="Rack">The rack. Brokers without one count as one rack.</param>
/// <param name="AcceptsReplicas">False for a broker that may keep its replicas, but receives none.</param>
internal sealed record PlannedBroker(int Id, string? Rack, bool AcceptsReplicas = true);

/// <summary>A partition to place.</summary>
/// <param name="Name">The topic and the partition number.</param>
/// <param name="Replicas">The current broker IDs, with the preferred leader first.</param>
/// <param name="ReplicationFactor">The number of replicas after the plan.</param>
/// <param name="SizeBytes">The size of one replica.</param>
internal sealed record PlannedPartition(TopicPartition Name, IReadOnlyList<int> Replicas, int ReplicationFactor, long SizeBytes);

/// <summary>Which replicas a plan may move.</summary>
internal enum BalanceGoal
{
    /// <summary>Only those that a removed broker or a new replication factor requires.</summary>
    RequiredMoves,

    /// <summary>Also those that spread partitions over racks, and even out replicas and leaders. Bytes may add 10% more moves.</summary>
    EvenCounts,

    /// <summary>Also all those that even out bytes.</summary>
    EvenBytes,
}

/// <summary>
/// Assigns replicas to brokers. In order of priority, it spreads each partition over the racks, evens out the replicas per broker, keeps
/// the moves few, evens out bytes, and evens out preferred leaders. The same input gives the same result. Immutable.
/// </summary>
/// <param name="brokers">The brokers to use, with those that should win a tie first. Replicas on other brokers are moved.</param>
/// <param name="goal">Which replicas may move.</param>
internal sealed class ReplicaPlanner(IReadOnlyList<PlannedBroker> brokers, BalanceGoal goal)
{
    private const int ExtraMovesPercent = 10;

    private readonly Dictionary<int, int> _indexes = brokers.Index().ToDictionary(each => each.Item.Id, each => each.Index);
    private readonly int[] _racks = [.. brokers.Select(broker => brokers.Index().First(first => first.Item.Rack == broker.Rack).Index)];

    /// <summary>Returns the number of brokers that can hold a partition.</summary>
    public int CountCandidates(PlannedPartition partition) =>
        brokers.Count(broker => broker.AcceptsReplicas || partition.Replicas.Contains(broker.Id));

    /// <summary>Returns the new broker IDs of each partition, with the preferred leader first.</summary>
    /// <param name="partitions">The partitions. No replication factor may exceed <see cref="CountCandidates"/>.</param>
    public int[][] Plan(IReadOnlyList<PlannedPartition> partitions)
    {
        var topics = partitions.Select(each => each.Name.Topic).Distinct().Index().ToDictionary(each => each.Item, each => each.Index);

        // Interleaving the topics keeps empty partitions of one topic from being the only candidates for a move.
        var replicas = new Placement[partitions.Count];
        foreach (var (rank, (index, partition)) in partitions.Index().OrderBy(each => each.Item.Name.Partition).Index())
        {
            int[] original = [.. partition.Replicas.Where(_indexes.ContainsKey).Select(id => _indexes[id])];
            replicas[index] = new Placement(rank, topics[partition.Name.Topic], partition.SizeBytes, original, [.. original]);
        }

        var counts = CountPerBroker(replicas);
        for (var i = 0; i < replicas.Length; i++)
        {
            Repair(replicas[i], partitions[i].ReplicationFactor, counts);
        }

        var distribution = new Distribution(brokers.Count, replicas, IsAllowed);
        CountBalancer.Run(distribution);
        SizeBalancer.Run(
            distribution,
            goal switch
            {
                BalanceGoal.EvenBytes => int.MaxValue,
                BalanceGoal.EvenCounts => replicas.Sum(placement => placement.MoveCount) * ExtraMovesPercent / 100,
                _ => 0,
            }
        );
        var leaders = ChooseLeaders(partitions, replicas);
        return
        [
            .. replicas.Select(
                (placement, i) =>
                    placement
                        .Brokers.OrderBy(broker => broker != leaders[i].Brokers[0])
                        .ThenBy(broker => GetPosition(placement, broker))
                        .Select(broker => brokers[broker].Id)
                        .ToArray()
            ),
        ];
    }

    private static int GetPosition(Placement placement, int broker) =>
        placement.IsOriginal(broker) ? Array.IndexOf(placement.Original, broker) : placement.Original.Length;

    private int[] CountPerBroker(IEnumerable<Placement> placements)
    {
        var counts = new int[brokers.Count];
        foreach (var broker in placements.SelectMany(placement => placement.Brokers))
        {
            counts[broker]++;
        }

        return counts;
    }

    private int CountInRack(Placement placement, int broker)
    {
        var count = 0;
        foreach (var holder in placement.Brokers)
        {
            count += _racks[holder] == _racks[broker] ? 1 : 0;
        }

        return count;
    }

    private bool CanHold(Placement placement, int broker) => brokers[broker].AcceptsReplicas || placement.IsOriginal(broker);

    // A move never makes the spread over the racks worse.
    private bool IsAllowed(Placement placement, int from, int to) =>
        (goal != BalanceGoal.RequiredMoves || !placement.IsOriginal(from) || (placement.IsOriginal(to) && from != placement.Original[0]))
        && CanHold(placement, to)
        && (_racks[from] == _racks[to] || CountInRack(placement, to) < CountInRack(placement, from));

    // Gives one partition its replication factor and its spread over the racks, with the fewest moves.
    private void Repair(Placement placement, int factor, int[] counts)
    {
        int FindBestAddition() =>
            Enumerable
                .Range(0, brokers.Count)
                .Where(broker => !placement.Brokers.Contains(broker) && CanHold(placement, broker))
                .OrderBy(broker => (CountInRack(placement, broker), !placement.IsOriginal(broker), counts[broker]))
                .FirstOrDefault(-1);
        int FindBestRemoval() =>
            placement.Brokers.MaxBy(broker => (CountInRack(placement, broker), GetPosition(placement, broker) > 0, counts[broker]));
        bool IsConcentrated() =>
            goal != BalanceGoal.RequiredMoves
            && CountInRack(placement, FindBestRemoval()) is > 1 and var most
            && FindBestAddition() is >= 0 and var free
            && most > CountInRack(placement, free) + 1;

        while (placement.Brokers.Count != factor || IsConcentrated())
        {
            if (placement.Brokers.Count > factor)
            {
                var removed = FindBestRemoval();
                placement.Brokers.Remove(removed);
                counts[removed]--;
            }
            else
            {
                var added = FindBestAddition();
                placement.Brokers.Add(added);
                counts[added]++;
            }
        }
    }

    // A leader is a placement with one broker, which can move to the partition's other replicas.
    private Placement[] ChooseLeaders(IReadOnlyList<PlannedPartition> partitions, Placement[] replicas)
    {
        var leaders = new Placement[replicas.Length];
        for (var i = 0; i < leaders.Length; i++)
        {
            int[] kept = [.. replicas[i].Brokers.Where(broker => partitions[i].Replicas is [var first, ..] && brokers[broker].Id == first)];
            leaders[i] = new Placement(replicas[i].Index, replicas[i].Topic, 0, kept, [.. kept]);
        }

        var counts = CountPerBroker(leaders);
        var candidates = replicas.ToDictionary(each => each.Index, each => each.Brokers);
        foreach (var leader in leaders.Where(leader => leader.Brokers.Count == 0))
        {
            leader.Brokers.Add(candidates[leader.Index].MinBy(broker => counts[broker]));
            counts[leader.Brokers[0]]++;
        }

        CountBalancer.Run(
            new Distribution(brokers.Count, leaders, (leader, from, to) =>
                (goal != BalanceGoal.RequiredMoves || !leader.IsOriginal(from)) && candidates[leader.Index].Contains(to)
            )
        );
        return leaders;
    }
}
