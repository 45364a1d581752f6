namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models one classic group across restarts: the assignments of each generation, and the committed offsets. Offsets are issued in ascending
/// order, so a later commit has a larger offset. Owned by the simulator's thread.
/// </summary>
internal sealed class GroupModel(string name, Func<int> losses)
{
    /// <summary>The number of partitions that the group leader assigns.</summary>
    public const int PartitionCount = 4;

    private readonly Dictionary<(int Generation, int Piece), string> _owners = [];
    private readonly long[] _attempted = new long[PartitionCount];
    private readonly long[] _seen = new long[PartitionCount];
    private int _losses;

    public string Name => name;

    /// <summary>The number of acknowledged commits.</summary>
    public long Commits { get; private set; }

    /// <summary>The latest generation in which a member received an assignment.</summary>
    public int LatestGeneration { get; private set; }

    /// <summary>Returns the next offset to commit for a partition.</summary>
    public long NextOffset(int partition) => ++_attempted[partition];

    /// <summary>Returns the lowest offset that a fetch sent now may return for each partition, or -1.</summary>
    public long[] GetLowerBounds()
    {
        ResetAfterLoss();
        return [.. _seen.Select(offset => offset == 0 ? -1 : offset)];
    }

    /// <summary>Records that a member was assigned a partition.</summary>
    public void OnAssigned(int generation, int partition, string owner)
    {
        ResetAfterLoss();
        LatestGeneration = Math.Max(LatestGeneration, generation);
        Invariant.SingleOwner.Require(
            _owners.TryAdd((generation, partition), owner) || _owners[(generation, partition)] == owner,
            $"{name}: partition {partition} is assigned to both {_owners[(generation, partition)]} and {owner} in generation {generation}"
        );
    }

    /// <summary>Verifies an acknowledged commit against the latest generation at the time it was sent.</summary>
    public void OnCommitted(int partition, long offset, int generation, int latestWhenSent)
    {
        Commits++;
        ResetAfterLoss();
        Invariant.StaleCommitRejected.Require(
            generation >= latestWhenSent || _losses > 0,
            $"{name}: a commit of generation {generation} was accepted after generation {latestWhenSent} had assignments"
        );
        _seen[partition] = Math.Max(_seen[partition], offset);
    }

    /// <summary>Verifies a fetched offset against the lower bound at the time of the request.</summary>
    public void OnFetched(int partition, long offset, long atLeast, int lossesWhenSent)
    {
        ResetAfterLoss();
        Invariant.FetchedOffsetValid.Require(
            offset <= _attempted[partition],
            $"{name}: fetched offset {offset} of partition {partition}, but the highest commit sent was {_attempted[partition]}"
        );
        Invariant.FetchedOffsetValid.Require(
            offset >= atLeast || losses() > lossesWhenSent,
            $"{name}: fetched offset {offset} of partition {partition}, but {atLeast} was committed earlier"
        );
        if (losses() == lossesWhenSent)
        {
            _seen[partition] = Math.Max(_seen[partition], offset);
        }
    }

    /// <summary>How often the log has lost records, which is allowed without a flush.</summary>
    public int Losses => losses();

    // A coordinator whose log has lost its tail resumes from an earlier state.
    private void ResetAfterLoss()
    {
        if (losses() > _losses)
        {
            _losses = losses();
            Array.Clear(_seen);
            _owners.Clear();
        }
    }
}
