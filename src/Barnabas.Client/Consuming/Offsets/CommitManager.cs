using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>Commits processed offsets: periodically, before a revocation, and on request. Owned by the client's loop.</summary>
internal sealed class CommitManager
{
    private static readonly CallFailure Superseded = new(ErrorCode.RequestTimedOut, "a newer commit has replaced this one");

    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly GroupOffsetClient? _committer;
    private readonly Func<GroupMembership?> _member;
    private readonly Action<CallFailure> _fail;
    private readonly LoopTimer _autoCommitTimer;
    private readonly CommitQueue _queue;
    private IPendingRequest? _periodic;
    private bool _isCommitting;

    // When the first of the periodic commits started that have not succeeded since.
    private long? _unconfirmedSinceUs;

    /// <summary>Creates the manager with its timer stopped.</summary>
    /// <param name="core">The client.</param>
    /// <param name="settings">The consumer's settings.</param>
    /// <param name="member">Returns the group member, or null for manual assignment.</param>
    /// <param name="fail">Receives the non-retriable errors of automatic commits.</param>
    public CommitManager(ClientCore core, ConsumerSettings settings, Func<GroupMembership?> member, Action<CallFailure> fail)
    {
        _core = core;
        _settings = settings;
        _member = member;
        _fail = fail;
        _committer = settings.Member is { } group ? new GroupOffsetClient(core, group.GroupId, group.InstanceId, member) : null;
        _autoCommitTimer = new LoopTimer(core.Loop, AutoCommit);
        _queue = new CommitQueue(core.Loop);
    }

    public CommitLedger Ledger { get; } = new();

    /// <summary>The client of the group's coordinator, or null without a group.</summary>
    public GroupOffsetClient? Committer => _committer;

    private bool EnableAutoCommit => _committer is not null && _settings.AutoCommitIntervalMs > 0;

    /// <summary>Creates the failure for records whose partition was revoked or lost.</summary>
    public static CallFailure CreateUnassignedFailure(TopicPartition partition) =>
        new(
            ErrorCode.IllegalGeneration,
            $"Cannot commit the offset of {partition}: the partition was revoked or lost, and its uncommitted records are delivered again"
        );

    /// <summary>Whether the offsets of a run belong to a topic that has since been recreated.</summary>
    public bool IsOfDeletedTopic(PartitionRun run) =>
        run.TopicId != Uuid.Zero
        && _core.Metadata.View.Topics.GetValueOrDefault(run.TopicPartition.Topic)?.Id is { } id
        && id != Uuid.Zero
        && id != run.TopicId;

    /// <summary>Describes periodic commits that have not succeeded for at least this time, or returns null.</summary>
    public string? FindOutage(long minMs) =>
        (_core.Loop.NowUs - _unconfirmedSinceUs) / 1000 is { } elapsedMs && elapsedMs >= minMs
            ? $"its offsets could not be committed for {elapsedMs} ms"
            : null;

    /// <summary>Starts the periodic commits, if they are enabled.</summary>
    public void StartAutoCommit()
    {
        if (EnableAutoCommit && !_autoCommitTimer.IsSet)
        {
            _autoCommitTimer.Set(_settings.AutoCommitIntervalMs);
        }
    }

    /// <summary>Commits partitions before they are revoked. Does nothing without automatic commits.</summary>
    public void CommitBeforeRevocation(IReadOnlyCollection<TopicPartition> partitions, long timeoutMs, Action done)
    {
        if (EnableAutoCommit)
        {
            Commit(Ledger.GetUncommitted(partitions), timeoutMs, failure =>
            {
                if (failure is not null)
                {
                    _core.Settings.OnWarning(
                        $"the offsets of {partitions.Count} partitions were not committed, "
                            + $"so their uncommitted records will be delivered again: {failure.Message}"
                    );
                }

                done();
            });
        }
        else
        {
            done();
        }
    }

    /// <summary>Commits offsets after any earlier commits, and records the confirmed ones in the ledger.</summary>
    public void Commit(List<ProcessedOffset> offsets, long timeoutMs, Action<CallFailure?> done)
    {
        var deadlineUs = _core.Loop.DueIn(timeoutMs);

        // A retry of the periodic commit would overwrite these offsets with older ones.
        if (offsets.Count > 0)
        {
            _periodic?.Abort(Superseded);
        }

        _queue.Add(timeoutMs, ended => Send(offsets, deadlineUs, ended), done);
    }

    public void Close() => _autoCommitTimer.Cancel();

    private void Send(List<ProcessedOffset> offsets, long deadlineUs, Action<CallFailure?> done)
    {
        CallFailure? skipped = null;
        List<ProcessedOffset> sent = [];
        foreach (var offset in offsets)
        {
            if (FindCommitError(offset.Run) is { } error)
            {
                skipped ??= error;
            }
            else
            {
                sent.Add(offset);
            }
        }

        _committer!.Commit(
            sent,
            Math.Max(1, (deadlineUs - _core.Loop.NowUs) / 1000),
            offset => Ledger.Confirm(offset),
            failure =>
            {
                if (failure is not { Error: ErrorCode.RebalanceInProgress or ErrorCode.StaleMemberEpoch } || _core.Loop.NowUs >= deadlineUs)
                {
                    done(failure ?? skipped);
                    return;
                }

                // The group is rebalancing. Retry in the next generation, for the partitions that this member still owns.
                new LoopTimer(_core.Loop, () => Send(offsets, deadlineUs, done)).Set(_core.Settings.RetryBackoffMs);
            }
        );
    }

    /// <summary>
    /// Returns the reason why a run must not be committed, or null. The coordinator checks a member's generation, but not whether the
    /// member owns the partition.
    /// </summary>
    private CallFailure? FindCommitError(PartitionRun run) =>
        run.IsUnassigned || (!Ledger.Has(run) && _member()?.Owned.Contains(run.TopicPartition) == false)
            ? CreateUnassignedFailure(run.TopicPartition)
        : IsOfDeletedTopic(run) ? NonRetriableErrors.Create("OffsetCommit", run.TopicPartition.ToString(), ErrorCode.UnknownTopicId)
        : null;

    private void AutoCommit()
    {
        _autoCommitTimer.Set(_settings.AutoCommitIntervalMs);
        if (_isCommitting || _queue.IsBusy)
        {
            return;
        }

        var uncommitted = Ledger.GetUncommitted().FindAll(each => FindCommitError(each.Run) is null);
        if (uncommitted.Count == 0)
        {
            _unconfirmedSinceUs = null;
            return;
        }

        _isCommitting = true;
        _unconfirmedSinceUs ??= _core.Loop.NowUs;
        _periodic = _committer!.Commit(uncommitted, _settings.CallTimeoutMs, offset => Ledger.Confirm(offset), OnAutoCommitted);
    }

    private void OnAutoCommitted(CallFailure? failure)
    {
        _isCommitting = false;
        if (failure is null or { Error: ErrorCode.RebalanceInProgress or ErrorCode.StaleMemberEpoch } || failure == Superseded)
        {
            _unconfirmedSinceUs = null;
        }
        else if (NonRetriableErrors.IsDenial(failure.Error))
        {
            _fail(failure);
        }
        else
        {
            _core.Settings.OnWarning(
                $"an automatic commit failed, and will be retried in {_settings.AutoCommitIntervalMs} ms: {failure.Message}"
            );
        }
    }
}
