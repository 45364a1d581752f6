namespace Barnabas.Operations.ReplicaBalancing;

/// <summary>Evens out the bytes per broker by swapping a large replica for a small one, which keeps the counts. Stateless.</summary>
internal static class SizeBalancer
{
    /// <summary>The deviation from the average within which a broker is considered balanced.</summary>
    public const int TolerancePercent = 10;

    /// <summary>The difference between two brokers below which a swap is not worth its cost.</summary>
    private const long MinGapBytes = 1 << 20;

    /// <summary>Swaps replicas until every broker is within the tolerance, or no affordable swap brings two brokers closer.</summary>
    /// <param name="distribution">The replicas.</param>
    /// <param name="extraMoves">The number of moves that the swaps may add. Changing which replica a move takes adds none.</param>
    public static void Run(Distribution distribution, int extraMoves)
    {
        Swap(distribution, 0);
        if (extraMoves > 0)
        {
            Swap(distribution, extraMoves);
        }
    }

    private static void Swap(Distribution distribution, int extraMoves)
    {
        var brokers = Enumerable.Range(0, distribution.BrokerCount).ToList();
        var average = brokers.Sum(distribution.GetBytes) / Math.Max(brokers.Count, 1);
        var tolerance = average / 100 * TolerancePercent;
        bool IsUneven(int heavy, int light) =>
            distribution.GetBytes(heavy) - distribution.GetBytes(light) > Math.Max(tolerance, MinGapBytes)
            && (distribution.GetBytes(heavy) > average + tolerance || distribution.GetBytes(light) < average - tolerance);
        for (var hasChanged = true; hasChanged; )
        {
            hasChanged = false;
            var pairs = brokers
                .SelectMany(_ => brokers, (heavy, light) => (Heavy: heavy, Light: light))
                .OrderByDescending(pair => distribution.GetBytes(pair.Heavy) - distribution.GetBytes(pair.Light))
                .ToList();
            foreach (var (heavy, light) in pairs)
            {
                while (IsUneven(heavy, light) && FindSwap(distribution, heavy, light, extraMoves) is var (large, small))
                {
                    extraMoves -= Math.Max(large.GetCost(heavy, light) + small.GetCost(light, heavy), 0);
                    distribution.Move(large, heavy, light);
                    distribution.Move(small, light, heavy);
                    hasChanged = true;
                }
            }
        }
    }

    // The best swap transfers half of the gap. A swap that narrows the gap by only a little is not worth two moves.
    private static (Placement Large, Placement Small)? FindSwap(Distribution distribution, int heavy, int light, int extraMoves)
    {
        var gap = distribution.GetBytes(heavy) - distribution.GetBytes(light);
        var minGain = Math.Max(Math.Min(gap / 10, distribution.GetBytes(heavy) / distribution.GetPlacements(heavy).Count / 2), 1);
        var best = ((Placement, Placement)?)null;
        var bestGap = gap - minGain;
        var smallByCost = GroupByCost(distribution, light, heavy);
        foreach (var (largeCost, larges) in GroupByCost(distribution, heavy, light))
        {
            foreach (var (_, smalls) in smallByCost.Where(group => largeCost + group.Cost <= extraMoves))
            {
                for (int i = 0, j = 0; i < larges.Count && j < smalls.Count; )
                {
                    var newGap = gap - (2 * (larges[i].SizeBytes - smalls[j].SizeBytes));
                    if (Math.Abs(newGap) < bestGap)
                    {
                        best = (larges[i], smalls[j]);
                        bestGap = Math.Abs(newGap);
                    }

                    (i, j) = newGap > 0 ? (i + 1, j) : (i, j + 1);
                }
            }
        }

        return best;
    }

    private static List<(int Cost, List<Placement> Placements)> GroupByCost(Distribution distribution, int from, int to) =>
        distribution.GetLowestCost(from, to) is null
            ? []
            :
            [
                .. distribution
                    .GetPlacements(from)
                    .Where(placement => distribution.CanMove(placement, from, to))
                    .GroupBy(placement => placement.GetCost(from, to))
                    .Select(group => (group.Key, group.ToList())),
            ];
}
