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

    private readonly Sender _sender;
    private readonly Action<Action> _flush;
    private readonly Action<CallFault, bool> _drop;
    private readonly AddedPartitions _added;
    private Transaction? _current;
    private CallFault? _fault;
    private TaskCompletionSource? _ending;
    private volatile Task<CallFault?> _offsets = Task.FromResult<CallFault?>(null);
    private volatile TransactionState _state;
    private bool _mayBeCommitted;

    /// <summary>Creates an idle manager.</summary>
    /// <param name="sender">Sends the records.</param>
    /// <param name="flush">Calls back when all sent records have completed.</param>
    /// <param name="drop">Fails the unsent records and, if its flag is set, those in flight.</param>
    public TransactionManager(Sender sender, Action<Action> flush, Action<CallFault, bool> drop)
    {
        _sender = sender;
        _flush = flush;
        _drop = drop;
        Id = sender.Settings.TransactionalId!;
        Coordinator = new Target.Coordinator(CoordinatorKind.Transaction, Id);
        _added = new AddedPartitions(sender, this);
    }

    public string Id { get; }

    public Target.Coordinator Coordinator { get; }

    /// <summary>
    /// Whether the cluster uses <c>transaction.version</c> 2, in which brokers add partitions implicitly and every EndTxn bumps the epoch.
    /// </summary>
    public bool IsImplicit { get; private set; }

    /// <summary>Whether the coordinator may know of this transaction.</summary>
    public bool HasBegun { get; set; }

    /// <summary>Throws unless records and offsets may be sent. Safe on any thread.</summary>
    /// <exception cref="InvalidOperationException">No transaction is open.</exception>
    /// <exception cref="BarnabasException">The transaction has failed.</exception>
    public void CheckOpen()
    {
        if (_state == TransactionState.Failed)
        {
            throw new BarnabasException(OnlyAbort());
        }

        if (_state != TransactionState.Open)
        {
            throw new InvalidOperationException($"The producer {Id} has no open transaction: call BeginTransactionAsync first.");
        }
    }

    /// <summary>Whether records may be sent to this partition. If not, the partition is first added to the transaction.</summary>
    public bool Takes(PartitionQueue queue) => IsImplicit || _added.Contains(queue);

    /// <summary>Marks the transaction as failed, because one of its records or offsets failed.</summary>
    public void Fail(CallFault fault)
    {
        if (_state is TransactionState.Open or TransactionState.Committing)
        {
            _fault ??= fault;
            _state = _state == TransactionState.Open ? TransactionState.Failed : _state;
        }
    }

    /// <summary>Begins a transaction once the producer has an ID. Safe on any thread.</summary>
    public async Task<Transaction> BeginAsync(TransactionInput? input)
    {
        var begun = new TaskCompletionSource<Transaction>(TaskCreationOptions.RunContinuationsAsynchronously);
        _sender.Core.Run(() =>
        {
            if (_state != TransactionState.None)
            {
                begun.SetException(new InvalidOperationException(_state == TransactionState.InDoubt
                    ? $"The last commit of {Id} is in doubt: commit it again, or dispose of the producer."
                    : $"The producer {Id} has an open transaction: commit or abort it first."));
                return;
            }

            _sender.Identity.WhenKnown(fault =>
            {
                if (_state != TransactionState.None)
                {
                    begun.SetException(
                        new InvalidOperationException($"The producer {Id} has an open transaction: commit or abort it first."));
                }
                else if (fault is null)
                {
                    Open(input);
                    begun.SetResult(_current!);
                }
                else
                {
                    begun.SetException(new BarnabasException(Explain(fault)));
                }
            });
        });
        return await begun.Task.ConfigureAwait(false);
    }

    /// <summary>Whether a commit of this transaction was started and may have succeeded. Safe on any thread.</summary>
    public bool IsInDoubt(Transaction transaction) => ReferenceEquals(transaction, _current) && _state == TransactionState.InDoubt;

    /// <summary>Adds offsets to the transaction. Safe on any thread.</summary>
    /// <param name="transaction">The current transaction.</param>
    /// <param name="group">The consumer's group metadata.</param>
    /// <param name="offsets">The offsets.</param>
    /// <param name="refused">After a rejection, returns newer group metadata for a retry, or null to fail.</param>
    public async Task SendOffsetsAsync(
        Transaction transaction, ConsumerGroup group, KeyValuePair<TopicPartition, long>[] offsets,
        Func<ConsumerGroup, ErrorCode, Task<ConsumerGroup?>>? refused = null)
    {
        await _sender.Core.CallAsync(() =>
        {
            CheckCurrent(transaction);
            CheckOpen();
            return HasBegun = true;
        }).ConfigureAwait(false);
        var sending = SendAsync();
        _offsets = sending;
        if (await sending.ConfigureAwait(false) is { } fault)
        {
            _sender.Core.Run(() => Fail(fault));
            throw new BarnabasException(fault);
        }

        async Task<CallFault?> SendAsync()
        {
            while (true)
            {
                if (await OffsetSender.SendAsync(_sender, this, group, offsets).ConfigureAwait(false) is not { } fault)
                {
                    return null;
                }

                if (refused is null || await refused(group, fault.Error).ConfigureAwait(false) is not { } now)
                {
                    return fault;
                }

                group = now;
            }
        }
    }

    /// <summary>Commits, or joins a commit whose caller stopped waiting. Safe on any thread.</summary>
    public async Task CommitAsync(Transaction transaction) => await (await _sender.Core.CallAsync(() =>
    {
        CheckCurrent(transaction);
        if (_state != TransactionState.Committing)
        {
            var isRepeated = _state == TransactionState.InDoubt;
            if (!isRepeated)
            {
                CheckOpen();
            }

            _state = TransactionState.Committing;
            _ending = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (isRepeated)
            {
                Tell(isCommit: true);
            }
            else
            {
                FlushAndThen(() => EndUnless(_fault, TransactionState.Failed, () => Tell(isCommit: true)));
            }
        }

        return _ending!.Task;
    }).ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>Aborts, or joins an abort in progress, after any pending offset request. Safe on any thread.</summary>
    public Task AbortAsync(Transaction transaction) => BehindOffsetsAsync(() => Abort(transaction));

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
            await BehindOffsetsAsync(() => IsAbortable(transaction) ? Abort(transaction) : Task.CompletedTask)
                .WaitAsync(TimeSpan.FromMilliseconds(_sender.Settings.DisposeTimeoutMs)).ConfigureAwait(false);
        }
        catch (Exception error) when (error is BarnabasException or TimeoutException)
        {
            _sender.Core.Settings.OnWarning($"{Id}: aborting a transaction failed, so the producer requests a new epoch: {error.Message}");
            await _sender.Core.CallAsync(() => TryGiveUp(transaction)).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Aborts the open transaction when the producer is disposed. Safe on any thread.</summary>
    public ValueTask DisposeAsync() => _current is { } current ? current.DisposeAsync() : ValueTask.CompletedTask;

    /// <summary>Adds the likely cause to an error that means fencing or a timeout.</summary>
    public CallFault Explain(CallFault fault) => fault with
    {
        Text = fault.Error switch
        {
            ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch =>
                $"another producer with the transactional.id {Id} has fenced this one (each running instance needs a unique ID), "
                + $"or the transaction exceeded transaction.timeout.ms ({fault.Text})",
            ErrorCode.InvalidTxnState =>
                $"{fault.Text}: the coordinator aborts a transaction after transaction.timeout.ms ({_sender.Settings.TransactionTimeoutMs})",
            _ => fault.Text,
        },
    };

    private bool IsAbortable(Transaction transaction) =>
        ReferenceEquals(transaction, _current) && _state is TransactionState.Open or TransactionState.Failed or TransactionState.Aborting;

    private async Task BehindOffsetsAsync(Func<Task> onLoop)
    {
        await _offsets.ConfigureAwait(false);
        await (await _sender.Core.CallAsync(onLoop).ConfigureAwait(false)).ConfigureAwait(false);
    }

    private Task Abort(Transaction transaction)
    {
        CheckCurrent(transaction);
        if (_state is TransactionState.Committing or TransactionState.InDoubt)
        {
            throw new InvalidOperationException($"The transaction of {Id} may be committed already: it can only be committed again.");
        }

        if (_state != TransactionState.Aborting)
        {
            _state = TransactionState.Aborting;
            _ending = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _drop(Aborted(), false);
            FlushAndThen(() => Tell(isCommit: false));
        }

        return _ending!.Task;
    }

    private void Open(TransactionInput? input)
    {
        IsImplicit = _sender.Core.Coordinators.Served(Coordinator) is { } served ? served.TransactionVersion >= 2 : IsImplicit;
        (_fault, HasBegun, _mayBeCommitted) = (null, false, false);
        _added.Clear();
        _current = new Transaction(this, input);
        _state = TransactionState.Open;
    }

    /// <summary>Sends EndTxn, unless the coordinator does not know of the transaction.</summary>
    private void Tell(bool isCommit)
    {
        if (!HasBegun)
        {
            End();
            return;
        }

        var (producerId, epoch) = (_sender.Identity.ProducerId, _sender.Identity.Epoch);
        var ending = _ending;
        new Ask<EndTxnResponse>
        {
            Target = Coordinator,
            HighestVersion = IsImplicit ? short.MaxValue : LastVersionWithoutNewEpoch,
            Request = _ => new EndTxnRequest { TransactionalId = Id, ProducerId = producerId, ProducerEpoch = epoch, Committed = isCommit },
            Judge = response => response.ErrorCode,
            OnAttempt = error => _mayBeCommitted |= isCommit && LeavesOutcomeOpen(error),
            Done = (response, fault) =>
            {
                // Ignore the response if the transaction was abandoned in the meantime.
                if (ReferenceEquals(ending, _ending))
                {
                    Told(isCommit, response, fault);
                }
            },
        }.Start(_sender.Core, _sender.Settings.EndMsMax);
    }

    private void Told(bool isCommit, EndTxnResponse? response, CallFault? fault)
    {
        if (fault is null)
        {
            if (IsImplicit)
            {
                _sender.Identity.Set(response!.ProducerId, response.ProducerEpoch);
            }
            else if (!isCommit)
            {
                _sender.Identity.Forget(); // Dropped batches left sequence gaps, so a new epoch is needed.
            }

            End();
        }
        else if (isCommit && (fault.Error.IsRetriable() || fault.Error == ErrorCode.UnknownServerError))
        {
            _mayBeCommitted = true; // An attempt may still be in flight.
            EndUnless(fault with { Text = $"the commit of {Id} is in doubt, and may only be repeated: {fault.Text}" },
                TransactionState.InDoubt, End);
        }
        else if (isCommit && _mayBeCommitted)
        {
            var text = $"the commit of {Id} is in doubt: an earlier attempt may have succeeded, and the coordinator rejects the retry. "
                + $"Dispose of the producer and its consumer, and resume from the committed offsets: {Explain(fault).Text}";
            EndUnless(fault with { Text = text }, TransactionState.InDoubt, End);
        }
        else if (!isCommit && fault.Error is ErrorCode.InvalidTxnState or ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch
            or ErrorCode.InvalidProducerIdMapping)
        {
            // The coordinator no longer has the transaction under this epoch. The next transaction reveals whether this producer is fenced.
            RequestNewEpoch();
            End();
        }
        else
        {
            EndUnless(_fault = Explain(fault), TransactionState.Failed, End);
        }
    }

    /// <summary>Returns false for the errors that a coordinator returns before it has written anything.</summary>
    private static bool LeavesOutcomeOpen(ErrorCode error) => error == ErrorCode.UnknownServerError
        || (error.IsRetriable() && error is not (ErrorCode.CoordinatorLoadInProgress or ErrorCode.ConcurrentTransactions));

    private CallFault Aborted() => new(ErrorCode.TransactionAbortable, $"the transaction of {Id} was aborted");

    private void FlushAndThen(Action then)
    {
        var ending = _ending;
        _flush(() => _added.WhenTold(() =>
        {
            if (ReferenceEquals(ending, _ending))
            {
                then();
            }
        }));
    }

    /// <summary>Abandons the transaction. Requesting a new epoch makes the coordinator abort it.</summary>
    private bool TryGiveUp(Transaction transaction)
    {
        if (!ReferenceEquals(transaction, _current))
        {
            return false;
        }

        _drop(Aborted(), true);
        RequestNewEpoch();
        (_current, _ending, _state) = (null, null, TransactionState.None);
        return true;
    }

    /// <summary>
    /// Makes the coordinator abort the open transaction now. That cannot wait for the next transaction, because pending offsets block the
    /// consumer whose records would begin it.
    /// </summary>
    private void RequestNewEpoch()
    {
        _sender.Identity.Forget();
        _sender.Identity.WhenKnown(_ => { });
    }

    private void End()
    {
        (_current, _state) = (null, TransactionState.None);
        _ending!.SetResult();
    }

    private void EndUnless(CallFault? fault, TransactionState state, Action then)
    {
        if (fault is null)
        {
            then();
            return;
        }

        _state = state;
        _ending!.SetException(new BarnabasException(state == TransactionState.Failed ? OnlyAbort() : fault));
    }

    private CallFault OnlyAbort() => _fault! with { Text = $"the transaction of {Id} can only be aborted: {_fault!.Text}" };

    private void CheckCurrent(Transaction transaction)
    {
        if (!ReferenceEquals(transaction, _current))
        {
            throw new InvalidOperationException($"This transaction of {Id} has already ended.");
        }
    }
}
