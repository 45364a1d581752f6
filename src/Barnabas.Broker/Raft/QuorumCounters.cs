using Barnabas.Broker.Peers;
using Barnabas.Cluster.Raft;

namespace Barnabas.Broker.Raft;

/// <summary>The totals of a node's work on the metadata log since its start. Immutable.</summary>
internal sealed record QuorumTotals(long AppendedRecords = 0, long FetchedRecords = 0, long Commits = 0, long CommitLatencyUs = 0);

/// <summary>Counts a node's work in the quorum. Owned by the metadata loop; any thread may read the properties.</summary>
internal sealed class QuorumCounters
{
    // Further appends are not timed until some are committed.
    private const int MaxTimedAppends = 1024;

    private readonly Queue<(long EndOffset, long AppendedUs)> _uncommitted = new();
    private volatile QuorumTotals _totals = new();
    private long _endOffset = long.MaxValue;

    public QuorumTotals Totals => _totals;

    /// <summary>The traffic of the connections that this node opens to voters.</summary>
    public PeerTraffic Traffic { get; } = new();

    /// <summary>Counts records that this node has fetched from the leader.</summary>
    public void OnFetched(long records) => _totals = _totals with { FetchedRecords = _totals.FetchedRecords + records };

    /// <summary>Counts what a leader has appended and committed since the last call.</summary>
    public void Update(RaftNode raft, long nowUs)
    {
        var appended = raft.EndOffset - _endOffset;
        _endOffset = raft.EndOffset;
        if (!raft.IsLeader)
        {
            _uncommitted.Clear();
            return;
        }

        if (appended > 0)
        {
            _totals = _totals with { AppendedRecords = _totals.AppendedRecords + appended };
            if (_uncommitted.Count < MaxTimedAppends)
            {
                _uncommitted.Enqueue((_endOffset, nowUs));
            }
        }

        while (_uncommitted.TryPeek(out var next) && next.EndOffset <= raft.HighWatermark)
        {
            _uncommitted.Dequeue();
            _totals = _totals with { Commits = _totals.Commits + 1, CommitLatencyUs = _totals.CommitLatencyUs + nowUs - next.AppendedUs };
        }
    }
}
