using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Models a group's committed offsets. Each commit has a unique, increasing offset, so a fetched offset identifies its commit. Owned by the
/// world.
/// </summary>
internal sealed class CommittedOffsets(string group)
{
    private const int Unanswered = int.MaxValue, Refused = -1;

    // Indexed by offset: the partition, and the number of commits sent when this one was acknowledged.
    private readonly List<(int Partition, int SentByThen)> _commits = [];
    private readonly int[] _newest = [.. Enumerable.Repeat(-1, WholeClusterWorld.Partitions)];

    public string Group => group;

    /// <summary>The number of acknowledged commits.</summary>
    public int CommitCount { get; private set; }

    /// <summary>The highest acknowledged offset of each partition, or -1.</summary>
    public int[] Newest => [.. _newest];

    /// <summary>Returns the offset for a commit that is about to be sent.</summary>
    public int Next(int partition)
    {
        _commits.Add((partition, Unanswered));
        return _commits.Count - 1;
    }

    /// <summary>Records that a commit was acknowledged or definitely rejected.</summary>
    public void Settle(int offset, bool holds)
    {
        var partition = _commits[offset].Partition;
        _commits[offset] = (partition, holds ? _commits.Count : Refused);
        if (holds)
        {
            _newest[partition] = Math.Max(_newest[partition], offset);
            CommitCount++;
        }
    }

    /// <summary>
    /// Verifies a fetched offset. It must be the latest at the time of the request, a later one, or one that was in flight concurrently
    /// with the latest.
    /// </summary>
    public void Match(int partition, long told, int newest)
    {
        var (sentTo, sentByThen) = told < 0 ? (partition, 0) : told < _commits.Count ? _commits[(int)told] : (-1, Refused);
        Invariant.FetchedOffsetValid.Require(sentTo == partition && sentByThen != Refused, $"{group}: fetched offset {told} of partition {partition}, which was never committed");
        Invariant.FetchedOffsetValid.Require(told >= newest || sentByThen > newest, $"{group}: fetched offset {told} of partition {partition} after {newest} was committed");
    }
}
