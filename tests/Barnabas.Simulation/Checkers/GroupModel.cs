namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models one classic group across restarts: the assignments of each generation, and the committed offsets. Offsets are issued in ascending
/// order, so a later commit has a larger offset. Owned by the world.
/// </summary>
internal sealed class GroupModel(string name, Func<int> losses)
{
    /// <summary>The number of partitions that the group leader assigns.</summary>
    public const int Pieces = 4;

    private readonly Dictionary<(int Generation, int Piece), string> _owners = [];
    private readonly long[] _attempted = new long[Pieces];
    private readonly long[] _seen = new long[Pieces];
    private int _losses;

    public string Name => name;

    /// <summary>The number of acknowledged commits.</summary>
    public long Commits { get; private set; }

    /// <summary>The latest generation in which a member received an assignment.</summary>
    public int Newest { get; private set; }

    /// <summary>Returns the next offset to commit for a partition.</summary>
    public long NextOffset(int piece) => ++_attempted[piece];

    /// <summary>Returns the lowest offset that a fetch sent now may return for each partition, or -1.</summary>
    public long[] AtLeast()
    {
        NoteLosses();
        return [.. _seen.Select(offset => offset == 0 ? -1 : offset)];
    }

    /// <summary>Records that a member was assigned a partition.</summary>
    public void Assigned(int generation, int piece, string owner)
    {
        NoteLosses();
        Newest = Math.Max(Newest, generation);
        Invariant.SingleOwner.Require(
            _owners.TryAdd((generation, piece), owner) || _owners[(generation, piece)] == owner,
            $"{name}: partition {piece} is assigned to both {_owners[(generation, piece)]} and {owner} in generation {generation}");
    }

    /// <summary>Verifies an acknowledged commit against the latest generation at the time it was sent.</summary>
    public void Committed(int piece, long offset, int generation, int newestThen)
    {
        Commits++;
        NoteLosses();
        Invariant.StaleCommitRejected.Require(
            generation >= newestThen || _losses > 0,
            $"{name}: a commit of generation {generation} was accepted after generation {newestThen} had assignments");
        _seen[piece] = Math.Max(_seen[piece], offset);
    }

    /// <summary>Verifies a fetched offset against the lower bound at the time of the request.</summary>
    public void Fetched(int piece, long offset, long atLeast, int lossesThen)
    {
        NoteLosses();
        Invariant.FetchedOffsetValid.Require(
            offset <= _attempted[piece], $"{name}: fetched offset {offset} of partition {piece}, but the highest commit sent was {_attempted[piece]}");
        Invariant.FetchedOffsetValid.Require(
            offset >= atLeast || losses() > lossesThen, $"{name}: fetched offset {offset} of partition {piece}, but {atLeast} was committed earlier");
        if (losses() == lossesThen)
        {
            _seen[piece] = Math.Max(_seen[piece], offset);
        }
    }

    /// <summary>How often the log has lost records, which is allowed without a flush.</summary>
    public int Losses => losses();

    // A coordinator whose log has lost its tail resumes from an earlier state.
    private void NoteLosses()
    {
        if (losses() > _losses)
        {
            _losses = losses();
            Array.Clear(_seen);
            _owners.Clear();
        }
    }
}
