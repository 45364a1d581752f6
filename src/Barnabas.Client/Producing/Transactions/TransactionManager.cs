using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing.Transactions;

/// <summary>
/// The transaction state machine of one producer. Owned by the client's loop; other threads only read whether a transaction is open.
/// </summary>
internal sealed class TransactionManager
{
    private const short LastVersionWithoutNewEpoch = 4;

    private readonly BatchSender _sender;
    private readonly Action<Action> _flush;
    private readonly Action<CallFailure, bool> _drop;
    private readonly AddedPartitions _added;
    private Transaction? _current;
    private CallFailure? _failure;
    private TaskCompletionSource? _ending;
    private volatile Task<CallFailure?> _offsets = Task.FromResult<CallFailure?>(null);
    private volatile ProducerTransactionState _state;
    private bool _mayBeCommitted;

    /// <summary>Creates an idle manager.</summary>
    /// <param name="sender">Sends the records.</param>
    /// <param name="flush">Calls back when all sent records have completed.</param>
    /// <param name="drop">Fails the unsent records and, if its flag is set, those in flight.</param>
    public TransactionManager(BatchSender sender, Action<Action> flush, Action<CallFailure, bool> drop)
    {
        _sender = sender;
        _flush = flush;
        _drop = drop;
        Id = sender.Settings.TransactionalId!;
        Coordinator = new RequestTarget.Coordinator(CoordinatorKind.Transaction, Id);
        _added = new AddedPartitions(sender, this);
    }

    public string Id { get; }

    public RequestTarget.Coordinator Coordinator { get; }

    /// <summary>
    /// Whether the cluster uses <c>transaction.version</c> 2, in which brokers add partitions implicitly and every EndTxn bumps the epoch.
    /// </summary>
    public bool IsImplicit { get; private set; }

    /// <summary>Whether a request of this transaction may have reached the coordinator, so that EndTxn is required.</summary>
    public bool HasBegun { get; set; }

    /// <summary>The error of the last transaction's abort if this producer's epoch was stale, or null. Read it after the abort.</summary>
    public CallFailure? Fencing { get; private set; }

    /// <summary>The topic and the error of the batch that made the transaction fail, or null. Read it after the failure.</summary>
    public (string Topic, string Message)? RecordFailure { get; private set; }

    /// <summary>Throws unless records and offsets may be sent. Safe on any thread.</summary>
    /// <exception cref="InvalidOperationException">No transaction is open.</exception>
    /// <exception cref="BarnabasException">The transaction has failed.</exception>
    public void ThrowIfNotOpen()
    {
        if (_state == ProducerTransactionState.Failed)
        {
            throw new BarnabasException(CreateMustAbortFailure());
        }

        if (_state != ProducerTransactionState.Open)
        {
            throw new InvalidOperationException($"The producer {Id} has no open transaction: call BeginTransactionAsync first.");
        }
    }

    /// <summary>Whether records may be sent to this partition. If not, the partition is first added to the transaction.</summary>
    public bool CanSendTo(PartitionQueue queue) => IsImplicit || _added.Contains(queue);

    /// <summary>Marks the transaction as failed, because one of its records or offsets failed.</summary>
    public void Fail(CallFailure failure, string? topic = null)
    {
        if (_state is ProducerTransactionState.Open or ProducerTransactionState.Committing)
        {
            RecordFailure = _failure is null && topic is not null ? (topic, failure.Message) : RecordFailure;
            _failure ??= failure;
            _state = _state == ProducerTransactionState.Open ? ProducerTransactionState.Failed : _state;
        }
    }

    /// <summary>Begins a transaction once the producer has an ID. Safe on any thread.</summary>
    public async Task<Transaction> BeginAsync(TransactionInput? input)
    {
        var completion = new TaskCompletionSource<Transaction>(TaskCreationOptions.RunContinuationsAsynchronously);
        _sender.Core.Run(() =>
        {
            if (_state != ProducerTransactionState.None)
            {
                completion.SetException(
                    new InvalidOperationException(
                        _state == ProducerTransactionState.InDoubt
                            ? $"The last commit of {Id} is in doubt: commit it again, or dispose of the producer."
                            : $"The producer {Id} has an open transaction: commit or abort it first."
                    )
                );
                return;
            }

            _sender.Identity.WhenKnown(failure =>
            {
                if (_state != ProducerTransactionState.None)
                {
                    completion.SetException(
                        new InvalidOperationException($"The producer {Id} has an open transaction: commit or abort it first.")
                    );
                }
                else if (failure is null)
                {
                    Open(input);
                    completion.SetResult(_current!);
                }
                else
                {
                    completion.SetException(new BarnabasException(Explain(failure)));
                }
            });
        });
        return await completion.Task.ConfigureAwait(false);
    }

    /// <summary>Whether a commit of this transaction was started and may have succeeded. Safe on any thread.</summary>
    public bool IsInDoubt(Transaction transaction) => ReferenceEquals(transaction, _current) && _state == ProducerTransactionState.InDoubt;

    /// <summary>Adds offsets to the transaction. Safe on any thread.</summary>
    /// <param name="transaction">The current transaction.</param>
    /// <param name="group">The consumer's group metadata.</param>
    /// <param name="offsets">The offsets.</param>
    /// <param name="topics">The known IDs of the topics to which the offsets belong.</param>
    /// <param name="onRejected">After a rejection, returns newer group metadata for a retry, or null to fail.</param>
    public async Task SendOffsetsAsync(
        Transaction transaction,
        ConsumerGroup group,
        KeyValuePair<TopicPartition, long>[] offsets,
        (string Name, Uuid Id)[] topics,
        Func<ConsumerGroup, ErrorCode, Task<ConsumerGroup?>>? onRejected = null
    )
    {
        await _sender
            .Core.CallAsync(() =>
            {
                ThrowIfNotCurrent(transaction);
                ThrowIfNotOpen();
                return HasBegun = true;
            })
            .ConfigureAwait(false);
        var sending = SendAsync();
        _offsets = sending;
        if (await sending.ConfigureAwait(false) is { } failure)
        {
            _sender.Core.Run(() => Fail(failure));
            throw new BarnabasException(failure);
        }

        async Task<CallFailure?> SendAsync()
        {
            while (true)
            {
                if (await TransactionOffsetSender.SendAsync(_sender, this, group, offsets, topics).ConfigureAwait(false) is not { } failure)
                {
                    return null;
                }

                if (onRejected is null || await onRejected(group, failure.Error).ConfigureAwait(false) is not { } updated)
                {
                    return failure;
                }

                group = updated;
            }
        }
    }

    /// <summary>
    /// Commits the transaction. If a commit is already running, for example because its caller was canceled, waits for that commit. Safe on
    /// any thread.
    /// </summary>
    public async Task CommitAsync(Transaction transaction) =>
        await (
            await _sender
                .Core.CallAsync(() =>
                {
                    ThrowIfNotCurrent(transaction);
                    if (_state != ProducerTransactionState.Committing)
                    {
                        var isRetry = _state == ProducerTransactionState.InDoubt;
                        if (!isRetry)
                        {
                            ThrowIfNotOpen();
                        }

                        _state = ProducerTransactionState.Committing;
                        _ending = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                        if (isRetry)
                        {
                            SendEndTxn(isCommit: true);
                        }
                        else
                        {
                            FlushAndThen(() => FailOrContinue(_failure, ProducerTransactionState.Failed, () => SendEndTxn(isCommit: true)));
                        }
                    }

                    return _ending!.Task;
                })
                .ConfigureAwait(false)
        ).ConfigureAwait(false);

    /// <summary>
    /// Waits for a pending offset request, then aborts the transaction or waits for the abort that is already running. Safe on any thread.
    /// </summary>
    public Task AbortAsync(Transaction transaction) => RunAfterOffsetsAsync(() => Abort(transaction));

    /// <summary>Aborts an open transaction without throwing. Returns false if there was nothing to abort. Safe on any thread.</summary>
    public async ValueTask<bool> DisposeAsync(Transaction transaction)
    {
        if (!IsAbortable(transaction))
        {
            return false;
        }

        try
        {
            // Check again on the loop, because an abort in progress may have completed since.
            await RunAfterOffsetsAsync(() => IsAbortable(transaction) ? Abort(transaction) : Task.CompletedTask)
                .WaitAsync(TimeSpan.FromMilliseconds(_sender.Settings.DisposeTimeoutMs))
                .ConfigureAwait(false);
        }
        catch (Exception error) when (error is BarnabasException or TimeoutException)
        {
            _sender.Core.Settings.OnWarning($"{Id}: aborting a transaction failed, so the producer requests a new epoch: {error.Message}");
            await _sender.Core.CallAsync(() => TryAbandon(transaction)).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Aborts the open transaction when the producer is disposed. Safe on any thread.</summary>
    public ValueTask DisposeAsync() => _current is { } current ? current.DisposeAsync() : ValueTask.CompletedTask;

    /// <summary>Adds the likely cause to an error that means fencing or a timeout.</summary>
    public CallFailure Explain(CallFailure failure) =>
        failure with
        {
            Message = failure.Error switch
            {
                ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch =>
                    $"another producer with the transactional.id {Id} has fenced this one (each running instance needs a unique ID), "
                        + $"or the transaction exceeded transaction.timeout.ms ({failure.Message})",
                ErrorCode.InvalidTxnState => $"{failure.Message}: "
                    + $"the coordinator aborts a transaction after transaction.timeout.ms ({_sender.Settings.TransactionTimeoutMs})",
                _ => failure.Message,
            },
        };

    private bool IsAbortable(Transaction transaction) =>
        ReferenceEquals(transaction, _current)
        && _state is ProducerTransactionState.Open or ProducerTransactionState.Failed or ProducerTransactionState.Aborting;

    private async Task RunAfterOffsetsAsync(Func<Task> onLoop)
    {
        await _offsets.ConfigureAwait(false);
        await (await _sender.Core.CallAsync(onLoop).ConfigureAwait(false)).ConfigureAwait(false);
    }

    private Task Abort(Transaction transaction)
    {
        ThrowIfNotCurrent(transaction);
        if (_state is ProducerTransactionState.Committing or ProducerTransactionState.InDoubt)
        {
            throw new InvalidOperationException($"The transaction of {Id} may be committed already: it can only be committed again.");
        }

        if (_state != ProducerTransactionState.Aborting)
        {
            _state = ProducerTransactionState.Aborting;
            _ending = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _drop(CreateAbortedFailure(), false);
            FlushAndThen(() => SendEndTxn(isCommit: false));
        }

        return _ending!.Task;
    }

    private void Open(TransactionInput? input)
    {
        IsImplicit = _sender.Core.Coordinators.GetApiVersions(Coordinator) is { } versions ? versions.TransactionVersion >= 2 : IsImplicit;
        _failure = null;
        RecordFailure = null;
        Fencing = null;
        HasBegun = false;
        _mayBeCommitted = false;
        _added.Clear();
        _current = new Transaction(this, input);
        _state = ProducerTransactionState.Open;
    }

    /// <summary>Sends EndTxn, or ends the transaction locally if nothing was sent in it.</summary>
    private void SendEndTxn(bool isCommit)
    {
        if (!HasBegun)
        {
            End();
            return;
        }

        var producerId = _sender.Identity.ProducerId;
        var epoch = _sender.Identity.Epoch;
        var ending = _ending;
        new RetryingRequest<EndTxnResponse>
        {
            Target = Coordinator,
            MaxVersion = IsImplicit ? short.MaxValue : LastVersionWithoutNewEpoch,
            CreateRequest = _ => new EndTxnRequest
            {
                TransactionalId = Id,
                ProducerId = producerId,
                ProducerEpoch = epoch,
                Committed = isCommit,
            },
            GetError = response => response.ErrorCode,
            OnAttempt = error => _mayBeCommitted |= isCommit && LeavesOutcomeOpen(error),
            OnCompleted = (response, failure) =>
            {
                // Ignore the response if the transaction was abandoned in the meantime.
                if (ReferenceEquals(ending, _ending))
                {
                    OnEndTxnResponse(isCommit, response, failure);
                }
            },
        }.Start(_sender.Core, _sender.Settings.EndTxnTimeoutMs);
    }

    private void OnEndTxnResponse(bool isCommit, EndTxnResponse? response, CallFailure? failure)
    {
        if (failure is null)
        {
            if (IsImplicit)
            {
                _sender.Identity.Set(response!.ProducerId, response.ProducerEpoch);
            }
            else if (!isCommit)
            {
                _sender.Identity.Reset(); // Dropped batches left sequence gaps, so a new epoch is needed.
            }

            End();
        }
        else if (isCommit && (failure.Error.IsRetriable() || failure.Error == ErrorCode.UnknownServerError))
        {
            _mayBeCommitted = true; // An attempt may still be in flight.
            FailOrContinue(
                failure with
                {
                    Message = $"the commit of {Id} is in doubt, and may only be repeated: {failure.Message}",
                },
                ProducerTransactionState.InDoubt,
                End
            );
        }
        else if (isCommit && _mayBeCommitted)
        {
            var text =
                $"the commit of {Id} is in doubt: an earlier attempt may have succeeded, and the coordinator rejects the retry. "
                + $"Dispose of the producer and its consumer, and resume from the committed offsets: {Explain(failure).Message}";
            FailOrContinue(failure with { Message = text }, ProducerTransactionState.InDoubt, End);
        }
        else if (!isCommit && failure.Error is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch)
        {
            // A coordinator aborts the open transaction for an InitProducerId with any epoch, and that transaction may be a successor's.
            // The request therefore waits for the next transaction, which a producer that is being disposed never begins.
            Fencing = Explain(failure);
            _sender.Identity.Reset();
            End();
        }
        else if (!isCommit && failure.Error is ErrorCode.InvalidTxnState or ErrorCode.InvalidProducerIdMapping)
        {
            // The coordinator no longer has the transaction under this epoch. The next transaction reveals whether this producer is fenced.
            RequestNewEpoch();
            End();
        }
        else
        {
            FailOrContinue(_failure = Explain(failure), ProducerTransactionState.Failed, End);
        }
    }

    /// <summary>
    /// Whether the transaction may have been committed despite this EndTxn error. False for errors that the coordinator returns before it
    /// writes anything.
    /// </summary>
    private static bool LeavesOutcomeOpen(ErrorCode error) =>
        error == ErrorCode.UnknownServerError
        || (error.IsRetriable() && error is not (ErrorCode.CoordinatorLoadInProgress or ErrorCode.ConcurrentTransactions));

    private CallFailure CreateAbortedFailure() => new(ErrorCode.TransactionAbortable, $"the transaction of {Id} was aborted");

    private void FlushAndThen(Action next)
    {
        var ending = _ending;
        _flush(() =>
            _added.WhenIdle(() =>
            {
                if (ReferenceEquals(ending, _ending))
                {
                    next();
                }
            })
        );
    }

    /// <summary>Abandons the transaction. Requesting a new epoch makes the coordinator abort it.</summary>
    private bool TryAbandon(Transaction transaction)
    {
        if (!ReferenceEquals(transaction, _current))
        {
            return false;
        }

        _drop(CreateAbortedFailure(), true);
        RequestNewEpoch();
        _current = null;
        _ending = null;
        _state = ProducerTransactionState.None;
        return true;
    }

    /// <summary>
    /// Sends InitProducerId, which makes the coordinator abort the open transaction. This cannot wait for the next transaction: the pending
    /// offsets block the consumer that would supply its input.
    /// </summary>
    private void RequestNewEpoch()
    {
        _sender.Identity.Reset();
        _sender.Identity.WhenKnown(_ => { });
    }

    private void End()
    {
        _current = null;
        _state = ProducerTransactionState.None;
        _ending!.SetResult();
    }

    private void FailOrContinue(CallFailure? failure, ProducerTransactionState state, Action next)
    {
        if (failure is null)
        {
            next();
            return;
        }

        _state = state;
        _ending!.SetException(new BarnabasException(state == ProducerTransactionState.Failed ? CreateMustAbortFailure() : failure));
    }

    private CallFailure CreateMustAbortFailure() =>
        _failure! with
        {
            Message = $"the transaction of {Id} can only be aborted: {_failure!.Message}",
        };

    private void ThrowIfNotCurrent(Transaction transaction)
    {
        if (!ReferenceEquals(transaction, _current))
        {
            throw new InvalidOperationException($"This transaction of {Id} has already ended.");
        }
    }
}
