using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Producing.Transactions;

/// <summary>
/// Links a consumer to a transaction: a commit includes its offsets, and an abort rewinds it. Owned by the caller that holds the
/// transaction; the consumer's state is accessed only on its loop.
/// </summary>
internal sealed class TransactionInput
{
    private const int RestMs = 20;

    private readonly ConsumerCore _consumer;
    private List<DoneOffset>? _offsets;
    private CallFault? _fault;
    private bool _isSent;

    /// <exception cref="InvalidOperationException">The consumer has no group, commits automatically, or runs handlers.</exception>
    public TransactionInput(ConsumerCore consumer)
    {
        if (consumer.Settings is not { Member: not null, AutoCommitIntervalMs: <= 0 })
        {
            throw new InvalidOperationException(
                "A consumer whose offsets a transaction commits needs a group and no automatic commits: "
                + "set its group.id, and enable.auto.commit=false.");
        }

        if (consumer.Mode == ReadMode.Handlers)
        {
            throw new InvalidOperationException("A transaction cannot commit the offsets of records that HandleAsync is processing. "
                + "Read the input with ReadAsync or ReadBatchesAsync.");
        }

        _consumer = consumer;
        consumer.Loop.PostOrRun(new ActionTask(() => consumer.Transactions.IsOpen = true));
    }

    /// <summary>Adds the offsets of all delivered records to the transaction. A retried commit does not send them again.</summary>
    /// <exception cref="BarnabasException">The offsets do not cover the delivered records, or were rejected.</exception>
    public async Task SendAsync(TransactionManager manager, Transaction transaction)
    {
        if (_isSent)
        {
            return;
        }

        _consumer.FinishRecord();
        _fault ??= await ResolveEarlierCommitAsync().ConfigureAwait(false);
        var group = await _consumer.CallAsync(CollectOffsets).ConfigureAwait(false);
        if (_fault is not null)
        {
            throw new BarnabasException(_fault with { Text = $"{_fault.Text}. Abort the transaction and continue reading" });
        }

        var done = _offsets!;
        if (done.Count > 0)
        {
            await manager.SendOffsetsAsync(
                transaction, group, [.. done.Select(each => new KeyValuePair<TopicPartition, long>(each.Run.At, each.Offset))],
                (refused, error) => FindNextAsync(done, refused, error)).ConfigureAwait(false);

            // A member that was fenced can rejoin under the same ID, so that the coordinator still accepts these offsets. If it has the
            // partition again, it may have fetched the old offset before they were pending, and would read the records again.
            var reassigned = await _consumer.CallAsync(() => done
                .Where(each => each.Run.IsVoid && _consumer.Assigned.ContainsKey(each.Run.At))
                .Select(each => (TopicPartition?)each.Run.At).FirstOrDefault()).ConfigureAwait(false);
            if (reassigned is { } at)
            {
                _fault = Commits.CreateUnassignedFault(at);
                throw new BarnabasException(_fault with { Text = $"{_fault.Text}. Abort the transaction and continue reading" });
            }
        }

        _isSent = true;
    }

    /// <summary>Records that the transaction and its offsets are committed.</summary>
    public void Confirm() => _consumer.Loop.PostOrRun(new ActionTask(() =>
    {
        _offsets?.ForEach(done => _consumer.Commits.Ledger.Confirm(done));
        (_consumer.Transactions.InDoubt, _consumer.Transactions.IsOpen) = (null, false);
    }));

    /// <summary>Rewinds the consumer to its last commit.</summary>
    public async Task GoBackAsync()
    {
        var fault = await ResolveEarlierCommitAsync().ConfigureAwait(false);
        await _consumer.CallAsync(() =>
        {
            if (fault is not null && _consumer.Transactions.InDoubt is not null)
            {
                // Neither continuing nor rewinding is safe.
                _consumer.Fail(
                    fault with { Text = $"The outcome of an earlier transaction is unknown. Create a new consumer. {fault.Text}" });
            }

            (_consumer.Transactions.InDoubt, _consumer.Transactions.IsOpen) = (null, false);
            _consumer.RewindUncommitted();
            return true;
        }).ConfigureAwait(false);
    }

    /// <summary>Sets either the offsets or the reason why the transaction must not commit. Runs on the consumer's loop.</summary>
    private ConsumerGroup CollectOffsets()
    {
        var (ledger, commits) = (_consumer.Transactions, _consumer.Commits);
        _fault ??= ledger.Unassigned is { } at ? Commits.CreateUnassignedFault(at)
            : ledger.AwaitsReread ? new CallFault(
                ErrorCode.TransactionAbortable, "Cannot commit: the previous transaction was aborted, and its input was not read again")
            : null;
        if (_fault is null)
        {
            // Skip partitions from which nothing was read, since they may move to another member in the meantime.
            ledger.InDoubt = _offsets = commits.Ledger.Open()
                .FindAll(each => (each.Offset != each.Run.Start || each.Run.HasInheritedRecords) && !commits.IsOfDeletedTopic(each.Run));
        }

        return Reader();
    }

    /// <summary>
    /// Finds the outcome of an earlier transaction whose commit was left in doubt, typically by a producer that has since been replaced.
    /// Returns a failure unless that transaction committed. The coordinator responds only after the transaction has ended.
    /// </summary>
    private async Task<CallFault?> ResolveEarlierCommitAsync()
    {
        var resolved = new TaskCompletionSource<CallFault?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _consumer.Loop.PostOrRun(new ActionTask(() =>
        {
            if (_consumer.Transactions.InDoubt is not { Count: > 0 } sent || ReferenceEquals(sent, _offsets))
            {
                resolved.SetResult(null);
                return;
            }

            _consumer.Commits.Committer!.Fetch([.. sent.Select(each => each.Run.At)], _consumer.Settings.CallTimeoutMs, (found, fault) =>
            {
                if (fault is null)
                {
                    _consumer.Transactions.InDoubt = null;
                    var committed = sent.FindAll(each => found.TryGetValue(each.Run.At, out var stored) && stored.Offset == each.Offset);
                    committed.ForEach(each => _consumer.Commits.Ledger.Confirm(each));
                    fault = committed.Count == sent.Count ? null : new CallFault(
                        ErrorCode.TransactionAbortable, "Cannot commit: an earlier transaction of this consumer did not commit");
                }

                resolved.SetResult(fault);
            });
        }));
        return await resolved.Task.ConfigureAwait(false);
    }

    private ConsumerGroup Reader()
    {
        var settings = _consumer.Settings.Member!;
        var member = _consumer.Group?.Member;
        return new ConsumerGroup(settings.GroupId, member?.Generation ?? -1, member?.MemberId ?? "", settings.InstanceId);
    }

    /// <summary>
    /// After the offsets were rejected, waits for a new generation in which this member still owns their partitions. Returns null if there
    /// is none.
    /// </summary>
    private async Task<ConsumerGroup?> FindNextAsync(List<DoneOffset> done, ConsumerGroup refused, ErrorCode error)
    {
        if (error is not (ErrorCode.IllegalGeneration or ErrorCode.StaleMemberEpoch or ErrorCode.RebalanceInProgress))
        {
            return null;
        }

        for (var endMs = Environment.TickCount64 + _consumer.Settings.CallTimeoutMs; Environment.TickCount64 < endMs;)
        {
            var now = await _consumer.CallAsync(() =>
            {
                if (_consumer.Group?.Member is { } member && member.Generation == refused.Generation)
                {
                    member.Refused(error);
                }

                return done.Exists(each => each.Run.IsVoid) ? null : Reader();
            }).ConfigureAwait(false);
            if (now is null || now.Generation != refused.Generation)
            {
                return now;
            }

            await Task.Delay(RestMs).ConfigureAwait(false);
            if (error == ErrorCode.RebalanceInProgress)
            {
                return now;
            }
        }

        return null;
    }
}
