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
    private const int RetryDelayMs = 20;

    private readonly ConsumerCore _consumer;
    private List<ProcessedOffset>? _offsets;
    private (string Name, Uuid Id)[] _topics = [];
    private CallFailure? _failure;
    private bool _isSent;

    /// <exception cref="InvalidOperationException">The consumer has no group, commits automatically, or runs handlers.</exception>
    public TransactionInput(ConsumerCore consumer)
    {
        if (consumer.Settings is not { Member: not null, AutoCommitIntervalMs: <= 0 })
        {
            throw new InvalidOperationException(
                "A consumer whose offsets a transaction commits needs a group and no automatic commits: "
                    + "set its group.id, and enable.auto.commit=false."
            );
        }

        if (consumer.Mode == ReadMode.Handlers)
        {
            throw new InvalidOperationException(
                "A transaction cannot commit the offsets of records that HandleAsync is processing. "
                    + "Read the input with ReadAsync or ReadBatchesAsync."
            );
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
        _failure ??= await ResolveEarlierCommitAsync().ConfigureAwait(false);
        var group = await _consumer.CallAsync(CollectOffsets).ConfigureAwait(false);
        if (_failure is not null)
        {
            throw new BarnabasException(_failure with { Message = $"{_failure.Message}. Abort the transaction and continue reading" });
        }

        var offsets = _offsets!;
        if (offsets.Count > 0)
        {
            await manager
                .SendOffsetsAsync(
                    transaction,
                    group,
                    [.. offsets.Select(each => new KeyValuePair<TopicPartition, long>(each.Run.TopicPartition, each.Offset))],
                    _topics,
                    (rejected, error) => WaitForNextGenerationAsync(offsets, rejected, error)
                )
                .ConfigureAwait(false);

            // A fenced member can rejoin under the same member ID, so the coordinator may still accept these offsets. If the member was
            // assigned the partition again, it may have fetched the old committed offset in the meantime, and would read the records twice.
            var reassigned = await _consumer
                .CallAsync(() =>
                    offsets
                        .Where(each => each.Run.IsInvalid && _consumer.Assigned.ContainsKey(each.Run.TopicPartition))
                        .Select(each => (TopicPartition?)each.Run.TopicPartition)
                        .FirstOrDefault()
                )
                .ConfigureAwait(false);
            if (reassigned is { } partition)
            {
                _failure = CommitManager.CreateUnassignedFailure(partition);
                throw new BarnabasException(_failure with { Message = $"{_failure.Message}. Abort the transaction and continue reading" });
            }
        }

        _isSent = true;
    }

    /// <summary>Records that the transaction and its offsets are committed.</summary>
    public void Confirm() =>
        _consumer.Loop.PostOrRun(
            new ActionTask(() =>
            {
                _offsets?.ForEach(offsets => _consumer.Commits.Ledger.Confirm(offsets));
                _consumer.Transactions.InDoubt = null;
                _consumer.Transactions.IsOpen = false;
            })
        );

    /// <summary>Rewinds the consumer to its last commit.</summary>
    public async Task RewindAsync()
    {
        var failure = await ResolveEarlierCommitAsync().ConfigureAwait(false);
        await _consumer
            .CallAsync(() =>
            {
                if (failure is not null && _consumer.Transactions.InDoubt is not null)
                {
                    // The earlier transaction may or may not have committed, so neither continuing nor rewinding is safe.
                    _consumer.Fail(
                        failure with
                        {
                            Message = $"The outcome of an earlier transaction is unknown. Create a new consumer. {failure.Message}",
                        }
                    );
                }

                _consumer.Transactions.InDoubt = null;
                _consumer.Transactions.IsOpen = false;
                _consumer.RewindUncommitted();
                return true;
            })
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Collects the offsets to commit, or records why the transaction must not commit. Returns the group metadata. Runs on the consumer's
    /// loop.
    /// </summary>
    private ConsumerGroup CollectOffsets()
    {
        var ledger = _consumer.Transactions;
        var commits = _consumer.Commits;
        _failure ??=
            ledger.Unassigned is { } partition ? CommitManager.CreateUnassignedFailure(partition)
            : ledger.AwaitsReread
                ? new CallFailure(
                    ErrorCode.TransactionAbortable,
                    "Cannot commit: the previous transaction was aborted, and its input was not read again"
                )
            : null;
        if (_failure is null)
        {
            // Skip partitions from which nothing was read, since they may move to another member in the meantime.
            ledger.InDoubt = _offsets = commits
                .Ledger.GetUncommitted()
                .FindAll(each => (each.Offset != each.Run.Start || each.Run.HasInheritedRecords) && !commits.IsOfDeletedTopic(each.Run));
            _topics = [.. _offsets.Select(each => each.Topic).Where(topic => topic.Id != Uuid.Zero).Distinct()];
        }

        return GetGroupMetadata();
    }

    /// <summary>
    /// Finds the outcome of an earlier transaction whose commit was left in doubt, typically by a producer that has since been replaced.
    /// Returns null if there is no such transaction or it committed, and otherwise a failure. OffsetFetch succeeds only after that
    /// transaction has ended.
    /// </summary>
    private async Task<CallFailure?> ResolveEarlierCommitAsync()
    {
        var resolved = new TaskCompletionSource<CallFailure?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _consumer.Loop.PostOrRun(
            new ActionTask(() =>
            {
                if (_consumer.Transactions.InDoubt is not { Count: > 0 } sent || ReferenceEquals(sent, _offsets))
                {
                    resolved.SetResult(null);
                    return;
                }

                _consumer.Commits.Committer!.Fetch(
                    [.. sent.Select(each => each.Run.TopicPartition)],
                    _consumer.Settings.CallTimeoutMs,
                    (found, failure) =>
                    {
                        if (failure is null)
                        {
                            _consumer.Transactions.InDoubt = null;
                            var committed = sent.FindAll(each =>
                                found.TryGetValue(each.Run.TopicPartition, out var stored) && stored.Offset == each.Offset
                            );
                            committed.ForEach(each => _consumer.Commits.Ledger.Confirm(each));
                            failure =
                                committed.Count == sent.Count
                                    ? null
                                    : new CallFailure(
                                        ErrorCode.TransactionAbortable,
                                        "Cannot commit: an earlier transaction of this consumer did not commit"
                                    );
                        }

                        resolved.SetResult(failure);
                    }
                );
            })
        );
        return await resolved.Task.ConfigureAwait(false);
    }

    private ConsumerGroup GetGroupMetadata()
    {
        var settings = _consumer.Settings.Member!;
        var member = _consumer.Group?.Member;
        return new ConsumerGroup(settings.GroupId, member?.Generation ?? -1, member?.MemberId ?? "", settings.InstanceId);
    }

    /// <summary>
    /// After the offsets were rejected, waits for a new generation in which this member still owns their partitions. Returns null if there
    /// is none.
    /// </summary>
    private async Task<ConsumerGroup?> WaitForNextGenerationAsync(List<ProcessedOffset> offsets, ConsumerGroup rejected, ErrorCode error)
    {
        if (error is not (ErrorCode.IllegalGeneration or ErrorCode.StaleMemberEpoch or ErrorCode.RebalanceInProgress))
        {
            return null;
        }

        for (var deadlineMs = Environment.TickCount64 + _consumer.Settings.CallTimeoutMs; Environment.TickCount64 < deadlineMs; )
        {
            var current = await _consumer
                .CallAsync(() =>
                {
                    if (_consumer.Group?.Member is { } member && member.HasIdentity(rejected.MemberId, rejected.Generation))
                    {
                        member.OnCommitRejected(error);
                    }

                    return offsets.Exists(each => each.Run.IsInvalid) ? null : GetGroupMetadata();
                })
                .ConfigureAwait(false);
            if (current is null || current != rejected)
            {
                return current;
            }

            await Task.Delay(RetryDelayMs).ConfigureAwait(false);
            if (error == ErrorCode.RebalanceInProgress)
            {
                return current;
            }
        }

        return null;
    }
}
