using Barnabas.Base.Loops;
using Barnabas.Broker.Config;

namespace Barnabas.Broker.Raft.MetadataFetching;

/// <summary>Tracks the controllers that this node must not follow, and reports why it has no leader. Owned by the metadata loop.</summary>
internal sealed class LeaderSearch
{
    /// <summary>How long a node may be without a leader before it logs that. An election takes much less.</summary>
    public const long WarningDelayMs = 10_000;

    private readonly QuorumContext _context;
    private readonly QuorumPeers _peers;
    private readonly LoopTimer _failTimer;

    // The addresses of controllers that belong to another cluster. Bounded by the configured servers and the voters.
    private readonly HashSet<HostAndPort> _foreign = [];
    private ((int Epoch, int Id) Leader, string Message)? _conflict;
    private string? _olderEpoch;
    private long? _lostMs;
    private bool _hasReportedLoss;

    public LeaderSearch(QuorumContext context, MetadataExecutor executor, QuorumPeers peers)
    {
        _context = context;
        _peers = peers;
        _failTimer = new LoopTimer(context.Loop, () => executor.RunGuarded(() => throw new IOException(_conflict!.Value.Message)));
    }

    /// <summary>Whether the last leader that responded has a different metadata history.</summary>
    public bool HasConflict => _conflict is not null;

    /// <summary>A possible reason why there is no leader, as a suffix for warnings; empty if none is known.</summary>
    public string Hint => _olderEpoch ?? "";

    /// <summary>Returns whether the last response from the address came from another cluster.</summary>
    public bool IsForeign(HostAndPort address) => _foreign.Contains(address);

    /// <summary>Returns whether <see cref="Reject"/> was called for this leader.</summary>
    public bool IsRejected((int Epoch, int Id) leader) => _conflict?.Leader == leader;

    /// <summary>Records a controller's response, and whether it belongs to another cluster.</summary>
    public void OnResponse(HostAndPort address, bool isForeign)
    {
        if (!isForeign)
        {
            _foreign.Remove(address);
        }
        else if (_foreign.Add(address))
        {
            Report(
                $"the controller at {address} does not belong to cluster {_peers.ClusterId} (INCONSISTENT_CLUSTER_ID) and is skipped; "
                    + "check the controller addresses of this node, and the cluster ID and directory of that controller"
            );
        }
    }

    /// <summary>Records that a controller leads an epoch older than this node's.</summary>
    public void OnOlderLeader(HostAndPort address, int epoch, int localEpoch) =>
        _olderEpoch =
            $"; the controller at {address} leads epoch {epoch}, but this node has seen epoch {localEpoch}: if that controller was wiped "
            + "or restored from an old copy, keep this node's directory, which has newer metadata";

    /// <summary>Records a failed attempt to fetch from a leader.</summary>
    public void OnFailure(IEnumerable<HostAndPort> servers)
    {
        _lostMs ??= _context.NowMs;
        if (!_hasReportedLoss && _context.HasBeenReady && _context.NowMs - _lostMs >= WarningDelayMs)
        {
            _hasReportedLoss = true;
            Report(
                $"this node has had no active controller for {WarningDelayMs / 1000} s, so leaders and topics cannot change; check the "
                    + $"controllers at {string.Join(", ", servers)}{Hint}"
            );
        }
    }

    /// <summary>Records that this node is the leader, or has fetched from a leader with the same history.</summary>
    public void OnLeader()
    {
        if (_hasReportedLoss || HasConflict)
        {
            Report("this node has an active controller again");
        }

        _context.Node.Committed.Conflict.Delete();
        _failTimer.Cancel();
        _conflict = null;
        _olderEpoch = null;
        _lostMs = null;
        _hasReportedLoss = false;
    }

    /// <summary>
    /// Rejects a leader with a different metadata history. The node fails unless the other controllers soon elect a leader with this node's
    /// history; a single misplaced controller must not stop the healthy nodes.
    /// </summary>
    /// <exception cref="IOException">There is no other controller.</exception>
    public void Reject((int Epoch, int Id) leader, HostAndPort address, string reason, bool hasOtherControllers)
    {
        var message =
            $"the controller at {address} has another metadata history than {_context.Dependencies.MetadataDirectory}: {reason}. "
            + "The controllers were probably wiped or restored from an old copy. This node keeps its metadata and partitions, which may be "
            + "the only complete copy. Restore the controllers' directories, "
            + "or see 'Conflicting metadata histories' in docs/operate/controller-quorum.md";
        _context.Node.Committed.Conflict.Create(message);
        if (!hasOtherControllers)
        {
            throw new IOException(message);
        }

        if (!HasConflict)
        {
            Report(message);
            _failTimer.Set(5 * _peers.FetchTimeoutMs);
        }

        _conflict = (leader, message);
    }

    public void Stop() => _failTimer.Cancel();

    private void Report(string message) => _context.Dependencies.Report(message);
}
