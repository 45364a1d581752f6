using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Models a group's committed offsets. Each commit has a unique, increasing offset, so a fetched offset identifies its commit. Owned by the
/// world.
/// </summary>
internal sealed class CommittedOffsets(string group)
{
    private const int InFlight = int.MaxValue,
        Rejected = -1;

    // Indexed by offset: the partition, and the number of commits sent when this one was acknowledged.
    private readonly List<(int Partition, int SentByThen)> _commits = [];
    private readonly int[] _latest = [.. Enumerable.Repeat(-1, WholeClusterWorld.Partitions)];

    public string Group => group;

    /// <summary>The number of acknowledged commits.</summary>
    public int CommitCount { get; private set; }

    /// <summary>The highest acknowledged offset of each partition, or -1.</summary>
    public int[] Latest => [.. _latest];

    /// <summary>Returns the offset for a commit that is about to be sent.</summary>
    public int Next(int partition)
    {
        _commits.Add((partition, InFlight));
        return _commits.Count - 1;
    }

    /// <summary>Records that a commit was acknowledged or definitely rejected.</summary>
    public void Settle(int offset, bool isCommitted)
    {
        var partition = _commits[offset].Partition;
        _commits[offset] = (partition, isCommitted ? _commits.Count : Rejected);
        if (isCommitted)
        {
            _latest[partition] = Math.Max(_latest[partition], offset);
            CommitCount++;
        }
    }

    /// <summary>
    /// Verifies a fetched offset. It must be the latest at the time of the request, a later one, or one that was in flight concurrently
    /// with the latest.
    /// </summary>
    public void Verify(int partition, long fetched, int latest)
    {
        var (sentTo, sentByThen) =
            fetched < 0 ? (partition, 0)
            : fetched < _commits.Count ? _commits[(int)fetched]
            : (-1, Rejected);
        Invariant.FetchedOffsetValid.Require(
            sentTo == partition && sentByThen != Rejected,
            $"{group}: fetched offset {fetched} of partition {partition}, which was never committed"
        );
        Invariant.FetchedOffsetValid.Require(
            fetched >= latest || sentByThen > latest,
            $"{group}: fetched offset {fetched} of partition {partition} after {latest} was committed"
        );
    }
}
