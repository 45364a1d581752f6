using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// The oracle of a group's offsets. Every commit has an offset of its own, higher than all before, so that an answer tells which one holds. Owned
/// by the world.
/// </summary>
internal sealed class CommittedOffsets(string group)
{
    private const int Unanswered = int.MaxValue, Refused = -1;

    // By offset: its partition, and how many commits had been sent when it was acknowledged.
    private readonly List<(int Partition, int SentByThen)> _commits = [];
    private readonly int[] _newest = [.. Enumerable.Repeat(-1, WholeClusterWorld.Partitions)];

    public string Group => group;

    /// <summary>Commits that were acknowledged.</summary>
    public int CommitCount { get; private set; }

    /// <summary>For each partition the highest offset that was acknowledged so far, or -1.</summary>
    public int[] Newest => [.. _newest];

    /// <summary>The offset of a commit that is about to be sent.</summary>
    public int Next(int partition)
    {
        _commits.Add((partition, Unanswered));
        return _commits.Count - 1;
    }

    /// <summary>A commit was acknowledged, or is sure not to hold.</summary>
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
    /// A coordinator tells an offset: the one that was the newest when it was asked, a later one, or one that was still under way when that was
    /// sent.
    /// </summary>
    public void Match(int partition, long told, int newest)
    {
        var (sentTo, sentByThen) = told < 0 ? (partition, 0) : told < _commits.Count ? _commits[(int)told] : (-1, Refused);
        Invariant.FetchedOffsetValid.Require(sentTo == partition && sentByThen != Refused, $"{group} is told offset {told} of {partition}, which was not committed");
        Invariant.FetchedOffsetValid.Require(told >= newest || sentByThen > newest, $"{group} is told offset {told} of {partition} after {newest} was committed");
    }
}
