using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.InternalOperations;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions;

/// <summary>
/// The transactional IDs of one <c>__transaction_state</c> partition, built by replaying its records. This class holds the state; the
/// operations hold the request logic. Owned by the loop of the partition's shard.
/// </summary>
public sealed class TransactionCoordinator : IStateMachine<TransactionRecord>
{
    private readonly Dictionary<string, Transaction> _transactions = [];
    private readonly Dictionary<string, MarkerRound> _rounds = [];
    private readonly SortedSet<string> _ongoing = new(StringComparer.Ordinal);
    private readonly LoopTimer _timeouts,
        _expiry;
    private TransactionDependencies? _dependencies;
    private AgeClock? _ages;

    /// <summary>Creates an empty coordinator, whose timers run on the owning <paramref name="loop"/>.</summary>
    public TransactionCoordinator(TransactionConfig config, Loop loop)
    {
        Config = config;
        Loop = loop;
        _timeouts = new LoopTimer(loop, AbortTimedOut);
        _expiry = new LoopTimer(loop, ExpireIds);
    }

    internal TransactionConfig Config { get; }

    internal Loop Loop { get; }

    internal TransactionDependencies Dependencies => _dependencies!;

    /// <summary>All transactional IDs, in unspecified order.</summary>
    internal IReadOnlyCollection<Transaction> All => _transactions.Values;

    /// <summary>The IDs without a transaction, least recently used first.</summary>
    internal IdleTransactionalIds Idle { get; } = new();

    /// <summary>The requests that wait for a new producer ID.</summary>
    internal ProducerIdWaits ProducerIds { get; } = new();

    /// <summary>True from the end of loading until the leadership is lost.</summary>
    internal bool IsActive { get; private set; }

    /// <summary>The time used for expiration, in wall-clock milliseconds. Valid only while active.</summary>
    internal long AgeClockMs => _ages!.NowMs(Loop.NowWallMs, Loop.NowUs);

    /// <summary>Provides the coordinator's dependencies. Call once, before the first load.</summary>
    public void Attach(TransactionDependencies dependencies) => _dependencies = dependencies;

    /// <inheritdoc/>
    public void Replay(in TransactionRecord record, long offset)
    {
        var transaction = Find(record.TransactionalId);
        if (transaction is not null)
        {
            Idle.Remove(transaction);
            _ongoing.Remove(transaction.Id);
        }

        if (record.Value is not { } value)
        {
            _transactions.Remove(record.TransactionalId);
            return;
        }

        if (transaction is null)
        {
            _transactions[record.TransactionalId] = transaction = new Transaction(record.TransactionalId, value);
        }

        var before = transaction.Value;
        transaction.Value = value;
        if (value.State.IsIdle())
        {
            Idle.Add(transaction);
        }
        else if (value.State == TransactionState.Ongoing)
        {
            _ongoing.Add(transaction.Id);
            if (before.State != TransactionState.Ongoing)
            {
                transaction.DeadlineUs = Loop.NowUs + (value.TimeoutMs * 1000L);
            }
        }

        if (before.State.IsPreparing() && !value.State.IsPreparing())
        {
            OnTransactionCompleted(transaction);
        }
    }

    /// <inheritdoc/>
    public void Reset()
    {
        _transactions.Clear();
        _transactions.TrimExcess();
        _ongoing.Clear();
        Idle.Clear();
    }

    /// <inheritdoc/>
    public void OnLoaded(long nowMs)
    {
        IsActive = true;
        _ages = new AgeClock(nowMs, Loop.NowUs);
        foreach (var transaction in _transactions.Values)
        {
            var value = transaction.Value;
            if (value.State == TransactionState.Ongoing)
            {
                // Compute the remaining time from the wall clock, and cap it at the transaction timeout in case the clock was set back.
                var remainingMs = Math.Min(value.StartMs + value.TimeoutMs - nowMs, value.TimeoutMs);
                transaction.DeadlineUs = Loop.NowUs + (remainingMs * 1000);
            }
        }

        // Markers may be written only for committed prepare records, and a new leader's log tail may not be committed yet.
        SubmitLater(new ResumeTransactionsOperation(this));
        _timeouts.Set(Config.TimeoutCheckIntervalMs);
        _expiry.Set(Config.ExpirationCheckIntervalMs);
    }

    /// <inheritdoc/>
    public void OnUnloaded(ErrorCode error)
    {
        IsActive = false;
        _timeouts.Cancel();
        _expiry.Cancel();
        foreach (var round in _rounds.Values)
        {
            round.Cancel();
        }

        _rounds.Clear();
        ProducerIds.Fail(error);
        foreach (var transaction in _transactions.Values)
        {
            foreach (var waiting in transaction.Waiting)
            {
                waiting.Fail(error);
            }

            transaction.Waiting.Clear();
        }
    }

    /// <summary>Estimates the memory of all transactional IDs. Call on the owning loop.</summary>
    public StateSize Measure() => new(All.Sum(each => Transaction.Measure(each.Id) + Transaction.Measure(each.Value.Partitions.All)));

    internal Transaction? Find(string transactionalId) => _transactions.GetValueOrDefault(transactionalId);

    /// <summary>Creates a record in the version that the cluster's transaction.version requires.</summary>
    internal TransactionRecord CreateRecord(string transactionalId, TransactionValue? value) =>
        new(transactionalId, value, Dependencies.TransactionVersion() >= 1 ? (short)1 : (short)0);

    /// <summary>Starts writing a transaction's markers. Call after its prepare record is committed.</summary>
    internal void WriteMarkers(Transaction transaction)
    {
        if (transaction.Value.State.IsPreparing() && !_rounds.ContainsKey(transaction.Id))
        {
            var round = new MarkerRound(this, transaction.Id, transaction.Value);
            _rounds.Add(transaction.Id, round);
            round.Write();
        }
    }

    /// <summary>Submits an internal operation in a separate turn.</summary>
    internal void SubmitLater(Operation<TransactionCoordinator, TransactionRecord> operation) =>
        Loop.Post(
            new ActionTask(() =>
            {
                if (!operation.IsFinished)
                {
                    Submit(operation);
                }
            })
        );

    /// <summary>Schedules the next check for expired transactional IDs.</summary>
    internal void ScheduleExpiry() => _expiry.Set(Config.ExpirationCheckIntervalMs);

    private void Submit(Operation<TransactionCoordinator, TransactionRecord> operation) => Dependencies.Submit(operation);

    // Some applications, such as Flink, use a new ID for each transaction. They would stop if their old IDs filled the budget.
    private void ExpireIds() =>
        Submit(new ExpireTransactionalIdsOperation(this, Dependencies.IsBudgetNearlyUsed() ? new EarlyExpiration(All) : null));

    private void AbortTimedOut()
    {
        foreach (var id in _ongoing)
        {
            if (Find(id)!.DeadlineUs <= Loop.NowUs)
            {
                SubmitLater(new AbortTimedOutOperation(this, id));
            }
        }

        _timeouts.Set(Config.TimeoutCheckIntervalMs);
    }

    private void OnTransactionCompleted(Transaction transaction)
    {
        _rounds.Remove(transaction.Id);
        foreach (var waiting in transaction.Waiting)
        {
            SubmitLater(waiting);
        }

        transaction.Waiting.Clear();
    }
}
