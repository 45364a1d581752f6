namespace Barnabas.Operations.ReplicaBalancing;

/// <summary>Makes the number of placements per broker as even as the allowed moves permit, with the fewest moves. Stateless.</summary>
/// <remarks>
/// This is a minimum-cost flow by successive shortest paths, on a graph whose nodes are the brokers. A path is a chain of moves that takes
/// one placement from its first broker and gives one to its last; a move with cost -1 undoes an earlier choice. The result is optimal if
/// each placement starts with its own minimum of moves.
/// </remarks>
internal static class CountBalancer
{
    /// <summary>The number of placements of a suitable size among which the one that spreads its topic best is chosen.</summary>
    private const int Candidates = 32;

    public static void Run(Distribution distribution)
    {
        while (FindPath(distribution) is { } path)
        {
            // All placements are chosen before any is moved, because the path's costs are those of the current state.
            var moves = path.ConvertAll(step => (Placement: Choose(distribution, step.From, step.To), step.From, step.To));
            moves.ForEach(move => distribution.Move(move.Placement, move.From, move.To));
        }
    }

    // Bellman-Ford from all brokers. The weights rank evenness above moves, and moves above the path's length. A path that has no shortcut
    // stays valid even if it moves one placement twice.
    private static List<(int From, int To)>? FindPath(Distribution distribution)
    {
        var brokers = Enumerable.Range(0, distribution.BrokerCount).ToArray();
        var moveWeight = brokers.Length + 1L;
        var countWeight = 4 * moveWeight * moveWeight;
        var distances = Array.ConvertAll(brokers, broker => -distribution.GetPlacements(broker).Count * countWeight);
        var previous = Array.ConvertAll(brokers, _ => -1);
        var queue = new Queue<int>(brokers.OrderBy(broker => distances[broker]).ThenByDescending(distribution.GetBytes));
        var isQueued = Array.ConvertAll(brokers, _ => true);
        while (queue.TryDequeue(out var from))
        {
            isQueued[from] = false;
            foreach (var to in brokers)
            {
                if (distribution.GetLowestCost(from, to) is { } cost && distances[from] + (cost * moveWeight) + 1 < distances[to])
                {
                    distances[to] = distances[from] + (cost * moveWeight) + 1;
                    previous[to] = from;
                    if (!isQueued[to])
                    {
                        isQueued[to] = true;
                        queue.Enqueue(to);
                    }
                }
            }
        }

        long GetChange(int broker) => distances[broker] + ((distribution.GetPlacements(broker).Count + 1) * countWeight);
        var path = new List<(int From, int To)>();
        var last = brokers.Where(broker => GetChange(broker) < 0).OrderBy(GetChange).ThenBy(distribution.GetBytes).FirstOrDefault(-1);
        for (var to = last; to >= 0 && previous[to] >= 0; to = previous[to])
        {
            path.Add((previous[to], to));
        }

        return path.Count > 0 ? path : null;
    }

    // Searches outward from the size at which the two brokers reach equal counts and equal bytes together.
    private static Placement Choose(Distribution distribution, int from, int to)
    {
        var placements = distribution.GetPlacements(from);
        var cost = distribution.GetLowestCost(from, to);
        var idealBytes =
            (distribution.GetBytes(from) - distribution.GetBytes(to))
            / Math.Max(placements.Count - distribution.GetPlacements(to).Count, 2);
        var above = ~placements.BinarySearch(new Placement(-1, 0, idealBytes, [], []), Placement.BySize);
        var below = above - 1;
        var found = new List<Placement>();
        while (found.Count < Candidates && (below >= 0 || above < placements.Count))
        {
            var isBelowNearer =
                above == placements.Count
                || (below >= 0 && idealBytes - placements[below].SizeBytes < placements[above].SizeBytes - idealBytes);
            var placement = placements[isBelowNearer ? below-- : above++];
            if (placement.GetCost(from, to) == cost && distribution.CanMove(placement, from, to))
            {
                found.Add(placement);
            }
        }

        return found.MaxBy(each => distribution.GetTopicCount(each.Topic, from) - distribution.GetTopicCount(each.Topic, to))!;
    }
}
