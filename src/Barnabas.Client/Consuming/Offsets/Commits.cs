using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>Commits processed offsets: periodically, before a revocation, and on request. Owned by the client's loop.</summary>
internal sealed class Commits
{
    private static readonly CallFault Superseded = new(ErrorCode.RequestTimedOut, "a newer commit has replaced this one");

    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly Committer? _committer;
    private readonly Func<GroupMembership?> _member;
    private readonly Action<CallFault> _fail;
    private readonly LoopTimer _next;
    private readonly CommitQueue _queue;
    private IOpenAsk? _periodic;
    private bool _isCommitting;

    /// <summary>Creates the manager with its timer stopped.</summary>
    /// <param name="core">The client.</param>
    /// <param name="settings">The consumer's settings.</param>
    /// <param name="member">Returns the group member, or null for manual assignment.</param>
    /// <param name="fail">Receives the non-retriable errors of automatic commits.</param>
    public Commits(ClientCore core, ConsumerSettings settings, Func<GroupMembership?> member, Action<CallFault> fail)
    {
        (_core, _settings, _member, _fail) = (core, settings, member, fail);
        _committer = settings.Member is { } group ? new Committer(core, group.GroupId, group.InstanceId, member) : null;
        _next = new LoopTimer(core.Loop, CommitInTurn);
        _queue = new CommitQueue(core.Loop);
    }

    public CommitLedger Ledger { get; } = new();

    /// <summary>The client of the group's coordinator, or null without a group.</summary>
    public Committer? Committer => _committer;

    private bool EnableAutoCommit => _committer is not null && _settings.AutoCommitIntervalMs > 0;

    /// <summary>Creates the failure for records whose partition was revoked or lost.</summary>
    public static CallFault CreateUnassignedFault(TopicPartition at) => new(
        ErrorCode.IllegalGeneration,
        $"Cannot commit the offset of {at}: the partition was revoked or lost, and its uncommitted records are delivered again");

    /// <summary>Whether the offsets of a run belong to a topic that has since been recreated.</summary>
    public bool IsOfDeletedTopic(PartitionRun run) => run.TopicId != Uuid.Zero
        && _core.Metadata.View.Topics.GetValueOrDefault(run.At.Topic)?.Id is { } id && id != Uuid.Zero && id != run.TopicId;

    /// <summary>Starts the periodic commits, if they are enabled.</summary>
    public void Begin()
    {
        if (EnableAutoCommit && !_next.IsSet)
        {
            _next.Set(_settings.AutoCommitIntervalMs);
        }
    }

    /// <summary>Commits partitions before they are revoked. Does nothing without automatic commits.</summary>
    public void CommitBeforeLeaving(IReadOnlyCollection<TopicPartition> partitions, long limitMs, Action done)
    {
        if (EnableAutoCommit)
        {
            Commit(Ledger.Open(partitions), limitMs, fault =>
            {
                if (fault is not null)
                {
                    _core.Settings.OnWarning($"the offsets of {partitions.Count} partitions were not committed, so their records will be delivered again: {fault.Text}");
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
    public void Commit(List<DoneOffset> offsets, long limitMs, Action<CallFault?> done)
    {
        var endUs = _core.Loop.DueIn(limitMs);

        // A retry of the periodic commit would overwrite these offsets with older ones.
        if (offsets.Count > 0)
        {
            _periodic?.Stop(Superseded);
        }

        _queue.Add(limitMs, ended => Send(offsets, endUs, ended), done);
    }

    public void Close() => _next.Cancel();

    private void Send(List<DoneOffset> offsets, long endUs, Action<CallFault?> done)
    {
        CallFault? skipped = null;
        List<DoneOffset> sent = [];
        foreach (var offset in offsets)
        {
            if (FindObstacle(offset.Run) is { } obstacle)
            {
                skipped ??= obstacle;
            }
            else
            {
                sent.Add(offset);
            }
        }

        _committer!.Commit(
            sent,
            Math.Max(1, (endUs - _core.Loop.NowUs) / 1000),
            offset => Ledger.Confirm(offset),
            fault =>
            {
                if (fault is not { Error: ErrorCode.RebalanceInProgress or ErrorCode.StaleMemberEpoch } || _core.Loop.NowUs >= endUs)
                {
                    done(fault ?? skipped);
                    return;
                }

                // The group is rebalancing. Retry in the next generation, for the partitions that this member still owns.
                new LoopTimer(_core.Loop, () => Send(offsets, endUs, done)).Set(_core.Settings.RetryBackoffMs);
            });
    }

    /// <summary>
    /// Returns the reason why a run must not be committed, or null. The coordinator checks a member's generation, but not whether the
    /// member owns the partition.
    /// </summary>
    private CallFault? FindObstacle(PartitionRun run) =>
        run.IsUnassigned || (!Ledger.Has(run) && _member()?.Owned.Contains(run.At) == false) ? CreateUnassignedFault(run.At)
        : IsOfDeletedTopic(run) ? FinalErrors.Create("OffsetCommit", run.At.ToString(), ErrorCode.UnknownTopicId)
        : null;

    private void CommitInTurn()
    {
        _next.Set(_settings.AutoCommitIntervalMs);
        if (!_isCommitting && !_queue.IsBusy
            && Ledger.Open().FindAll(each => FindObstacle(each.Run) is null) is { Count: > 0 } open)
        {
            _isCommitting = true;
            _periodic = _committer!.Commit(open, _settings.CallTimeoutMs, offset => Ledger.Confirm(offset), fault =>
            {
                _isCommitting = false;
                if (fault is not null && FinalErrors.IsDenial(fault.Error))
                {
                    _fail(fault);
                }
                else if (fault is { Error: not (ErrorCode.RebalanceInProgress or ErrorCode.StaleMemberEpoch) } && fault != Superseded)
                {
                    _core.Settings.OnWarning($"an automatic commit failed, and will be retried in {_settings.AutoCommitIntervalMs} ms: {fault.Text}");
                }
            });
        }
    }
}
