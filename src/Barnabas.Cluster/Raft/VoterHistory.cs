namespace Barnabas.Cluster.Raft;

/// <summary>
/// The voter sets and kraft.version levels in the log. A record takes effect as soon as it is appended, committed or not, and a truncation
/// reverts it. Owned by the loading thread, then by its <see cref="RaftNode"/>.
/// </summary>
public sealed class VoterHistory
{
    private readonly List<Entry> _entries = [new(-1, VoterSet.Empty, -1, 0)];

    /// <summary>The current voters. Empty if there is no voters record.</summary>
    public VoterSet Voters => _entries[^1].Voters;

    /// <summary>The offset of the latest voters record, or -1 if there is none or it is in the bootstrap snapshot.</summary>
    public long VotersOffset => _entries[^1].VotersOffset;

    /// <summary>Whether the log has a voters record, not counting the bootstrap snapshot.</summary>
    public bool VotersAreInLog => VotersOffset >= 0;

    /// <summary>The current kraft.version. From version 1, the voter set is stored in the log.</summary>
    public short KRaftVersion => _entries[^1].KRaftVersion;

    /// <summary>Adds a voter set that applies from an offset, or from the start for -1.</summary>
    public void Add(long offset, VoterSet voters) =>
        _entries.Add(_entries[^1] with { Offset = offset, Voters = voters, VotersOffset = offset });

    /// <summary>Adds a kraft.version that applies from an offset.</summary>
    public void Add(long offset, short kraftVersion) => _entries.Add(_entries[^1] with { Offset = offset, KRaftVersion = kraftVersion });

    /// <summary>Discards the entries at or after the new log end offset.</summary>
    public void TruncateTo(long endOffset) => _entries.RemoveAll(entry => entry.Offset >= endOffset && entry.Offset >= 0);

    /// <summary>Returns the voters and kraft.version in effect before an offset.</summary>
    public (VoterSet Voters, short KRaftVersion) GetBefore(long endOffset)
    {
        var entry = _entries.FindLast(entry => entry.Offset < endOffset);
        return (entry.Voters, entry.KRaftVersion);
    }

    private readonly record struct Entry(long Offset, VoterSet Voters, long VotersOffset, short KRaftVersion);
}
