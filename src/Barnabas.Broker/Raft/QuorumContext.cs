using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Raft;

/// <summary>
/// The state that a <see cref="QuorumDriver"/> shares with its components. Only the driver sets it. Owned by the metadata loop, except
/// where a member allows any thread.
/// </summary>
internal sealed class QuorumContext(MetadataNodeDependencies dependencies, Loop loop, IClock clock)
{
    private readonly long _startWallMs = clock.WallMs,
        _startUs = clock.MonotonicUs;
    private volatile QuorumStatus _status = QuorumStatus.None;
    private volatile bool _hasOtherVoters;

    public MetadataNodeDependencies Dependencies => dependencies;

    /// <summary>The metadata loop.</summary>
    public Loop Loop => loop;

    /// <inheritdoc cref="QuorumDriver.Publisher"/>
    public MetadataPublisher Publisher { get; } = new();

    /// <inheritdoc cref="QuorumDriver.Counters"/>
    public QuorumCounters Counters { get; } = new();

    /// <summary>The Raft node, metadata log and controller. Set when the log is loaded.</summary>
    public MetadataNode Node { get; set; } = null!;

    /// <inheritdoc cref="QuorumDriver.Status"/>
    public QuorumStatus Status
    {
        get => _status;
        set => _status = value;
    }

    /// <summary>Whether this node is the whole quorum, so that its metadata cannot become outdated.</summary>
    public bool IsOnlyVoter => Node.Raft.IsVoter && !HasOtherVoters;

    /// <inheritdoc cref="QuorumDriver.HasOtherVoters"/>
    public bool HasOtherVoters
    {
        get => _hasOtherVoters;
        set => _hasOtherVoters = value;
    }

    /// <summary>Whether the metadata log has failed, after which it accepts no writes.</summary>
    public bool HasFailed { get; set; }

    /// <summary>Whether the node has had committed metadata since it started.</summary>
    public bool HasBeenReady { get; set; }

    /// <inheritdoc cref="QuorumDriver.NowMs"/>
    public long NowMs => _startWallMs + ((clock.MonotonicUs - _startUs) / 1000);

    /// <inheritdoc cref="QuorumDriver.Listener"/>
    public string Listener => dependencies.Raft.Self.Endpoints is [var first, ..] ? first.Listener : "";
}
