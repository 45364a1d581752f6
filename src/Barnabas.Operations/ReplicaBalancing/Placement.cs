namespace Barnabas.Operations.ReplicaBalancing;

/// <summary>
/// The brokers that hold one partition while a plan is computed. Brokers are indexes from 0, not IDs. Owned by a
/// <see cref="Distribution"/>.
/// </summary>
/// <param name="Index">A unique number, which orders placements of equal size.</param>
/// <param name="Topic">The index of the topic.</param>
/// <param name="SizeBytes">The size of one replica.</param>
/// <param name="Original">The brokers that hold the partition before the plan.</param>
/// <param name="Brokers">The brokers that hold the partition after the plan.</param>
internal sealed record Placement(int Index, int Topic, long SizeBytes, int[] Original, List<int> Brokers)
{
    /// <summary>Orders by size, then by index.</summary>
    public static Comparer<Placement> BySize { get; } =
        Comparer<Placement>.Create((left, right) => (left.SizeBytes, left.Index).CompareTo((right.SizeBytes, right.Index)));

    /// <summary>The number of replicas that the plan copies to a new broker.</summary>
    public int MoveCount => Brokers.Count(broker => !IsOriginal(broker));

    public bool IsOriginal(int broker) => Array.IndexOf(Original, broker) >= 0;

    /// <summary>Returns by how much <see cref="MoveCount"/> changes if a replica is moved: -1, 0 or 1.</summary>
    public int GetCost(int from, int to) => (IsOriginal(to) ? 0 : 1) - (IsOriginal(from) ? 0 : 1);
}
