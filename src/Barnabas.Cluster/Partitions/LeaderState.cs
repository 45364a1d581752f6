using Barnabas.Cluster.Replication.IsrTracking;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// What a leader knows beyond its log, and cannot learn again. A move hands it to the next replica, because the leader epoch continues and
/// nothing fences the requests that were sent or rejected earlier. Owned by the shard of the replica that is online: an offline replica
/// does not change it. Any thread may read the term and the flags.
/// </summary>
internal sealed class LeaderState
{
    private ReplicaState? _applied;
    private FirstSequences? _firstSequences;
    private volatile bool _isRecovering,
        _isHandingOver;

    /// <summary>The current or latest term.</summary>
    public LeaderTerm Term { get; set; } = LeaderTerm.None;

    /// <summary>Whether an extension must restore the log before the current term serves requests.</summary>
    public bool IsRecovering
    {
        get => _isRecovering;
        set => _isRecovering = value;
    }

    /// <summary>Whether the broker is stopping, so that acks=1 waits for the ISR.</summary>
    public bool IsHandingOver => _isHandingOver;

    /// <summary>The followers of an undecided proposal. The controller may have added them to the ISR, and could elect them.</summary>
    public JoiningFollower[] Joining { get; set; } = [];

    public FirstSequences FirstSequences => _firstSequences ??= new FirstSequences();

    public FinalRejections FinalRejections => field ??= new FinalRejections();

    /// <summary>Sets <see cref="IsHandingOver"/> for good. Thread-safe.</summary>
    public void BeginHandOver() => _isHandingOver = true;

    /// <inheritdoc cref="FirstSequences.OnAppended"/>
    public void OnAppended(PartitionAppend part) => _firstSequences?.OnAppended(part);

    /// <summary>Applies the latest state, and returns whether it begins a term. An offline replica skips states.</summary>
    public bool Apply(ReplicaState state, long logEndOffset)
    {
        var before = _applied;
        _applied = state;
        if (state.LeaderEpoch != before?.LeaderEpoch || state.PartitionEpoch != before.PartitionEpoch)
        {
            // The proposed ISR is either in this state, or will be rejected for its stale epoch.
            Joining = [];
        }

        // No other leader fits between two consecutive epochs.
        var begins = state.IsLeader && (before is not { IsLeader: true } || state.LeaderEpoch > before.LeaderEpoch + 1);
        Term = begins ? new LeaderTerm(state.LeaderEpoch, logEndOffset) : Term;
        return begins;
    }
}
