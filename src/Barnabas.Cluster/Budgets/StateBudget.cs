using Barnabas.Cluster.Quotas;

namespace Barnabas.Cluster.Budgets;

/// <summary>
/// The memory that one kind of client state may use on a broker. The budget only decides what is admitted: the owners of the state report
/// their usage, which may exceed any limit after a replay. Thread-safe. Concurrent admissions do not see each other, so each loop can
/// exceed a limit by one request.
/// </summary>
/// <param name="kind">The kind of state.</param>
/// <param name="maxBytes">The budget of a broker that leads all of its replicas.</param>
public sealed class StateBudget(ClientStateKind kind, long maxBytes)
{
    // The limits, in eighths of the budget. Up to the first of a pair every request is admitted, and up to the second each client is
    // throttled, so that a runaway client does not lock out the others.
    private const int NewEighths = 8,
        ThrottledNewEighths = 9,
        GrowthEighths = 11,
        ThrottledGrowthEighths = 12;

    // Clients share a fixed number of accounts, because a table of clients would itself be state that they can grow.
    private const int AccountCount = 256;
    private const long ReportIntervalUs = 60_000_000;

    private static readonly RateLimiter Throttle = new(PerSecond: 2048, MaxBurstUs: 60_000_000, MaxDebtUs: 600_000_000);

    // A throttle only delays a runaway client. The upper half of each throttled range is therefore reserved for the clients that have added
    // less than about 128 KB in a day.
    private static readonly RateLimiter Reserve = new(PerSecond: 1.5, MaxBurstUs: 86_400_000_000, MaxDebtUs: 3_600_000_000);

    private Account?[]? _accounts;
    private ClientIdentity? _lastRejected;
    private long _usedBytes,
        _extraBytes,
        _rejections,
        _lastRejectionUs,
        _nextReportUs = long.MinValue;
    private int _partitions,
        _loadedPartitions;

    /// <summary>Returns whether the heap is nearly exhausted, for any reason. New state is then rejected. Called on any thread.</summary>
    public Func<bool> IsLowOnMemory { get; init; } = static () => false;

    /// <summary>Called after a rejection, at most once a minute, on any thread.</summary>
    public Action<StateBudgetStatus> Report { get; init; } = static _ => { };

    /// <summary>The estimated memory of the state.</summary>
    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <summary>
    /// The current budget. Only a leader loads a coordinator's state, so a broker may use the fraction that corresponds to the partitions
    /// that it has loaded. The rest is reserved for the partitions that it follows, and may have to load at any time.
    /// </summary>
    public long BudgetBytes =>
        Volatile.Read(ref _partitions) is var partitions and > 0
            ? maxBytes * Math.Min(Volatile.Read(ref _loadedPartitions), partitions) / partitions
            : maxBytes;

    /// <summary>The amount by which all limits are raised.</summary>
    internal long ExtraBytes
    {
        get => Volatile.Read(ref _extraBytes);
        set => Volatile.Write(ref _extraBytes, value);
    }

    /// <summary>Adds to the usage, or subtracts from it.</summary>
    public void Add(long bytes) => Interlocked.Add(ref _usedBytes, bytes);

    /// <summary>Returns whether any client may add this much. If not, <see cref="Admit"/> decides.</summary>
    /// <param name="bytes">The estimated size.</param>
    /// <param name="isNew">Whether the state is new, as opposed to the growth of an existing group, producer or session.</param>
    public bool HasCapacity(long bytes, bool isNew) => Fits(bytes, isNew ? NewEighths : GrowthEighths) && !(isNew && IsLowOnMemory());

    /// <summary>Returns whether a client may add this much, and records a rejection. The caller adds the usage.</summary>
    /// <param name="bytes">The estimated size.</param>
    /// <param name="isNew">Whether the state is new, as opposed to the growth of an existing group, producer or session.</param>
    /// <param name="client">The client.</param>
    /// <param name="nowUs">The current monotonic time.</param>
    public bool Admit(long bytes, bool isNew, ClientIdentity client, long nowUs)
    {
        if (HasCapacity(bytes, isNew))
        {
            return true;
        }

        var account = GetAccount(client);
        var paidUntilUs = Volatile.Read(ref account.PaidUntilUs);
        var reserveUs = Volatile.Read(ref account.ReservePaidUntilUs);
        var reservedBytes = RateLimiter.GetWaitUs(reserveUs, nowUs) == 0 ? 0 : BudgetBytes / 16;
        if (
            Fits(bytes + reservedBytes, isNew ? ThrottledNewEighths : ThrottledGrowthEighths)
            && !(isNew && IsLowOnMemory())
            && RateLimiter.GetWaitUs(paidUntilUs, nowUs) == 0
        )
        {
            Volatile.Write(ref account.PaidUntilUs, Throttle.Charge(paidUntilUs, bytes, nowUs));
            Volatile.Write(ref account.ReservePaidUntilUs, Reserve.Charge(reserveUs, bytes, nowUs));
            return true;
        }

        RecordRejection(account, client.Shorten(), nowUs);
        return false;
    }

    /// <summary>Returns the current figures.</summary>
    public StateBudgetStatus GetStatus()
    {
        var last = Volatile.Read(ref _lastRejected);
        var most = Volatile.Read(ref _accounts)?.OfType<Account>().MaxBy(account => Volatile.Read(ref account.Rejections));
        return new StateBudgetStatus(
            kind,
            UsedBytes,
            BudgetBytes,
            Volatile.Read(ref _rejections),
            last,
            most?.Client,
            last is null ? null : Volatile.Read(ref _lastRejectionUs)
        );
    }

    /// <summary>Adds to the numbers of a coordinator's local partitions, and of those among them that are loaded.</summary>
    internal void CountPartitions(int local, int loaded)
    {
        Interlocked.Add(ref _partitions, local);
        Interlocked.Add(ref _loadedPartitions, loaded);
    }

    private bool Fits(long bytes, int eighths) => UsedBytes + bytes <= (BudgetBytes / 8 * eighths) + ExtraBytes;

    private Account GetAccount(ClientIdentity client)
    {
        var accounts = LazyInitializer.EnsureInitialized(ref _accounts, static () => new Account?[AccountCount]);
        return LazyInitializer.EnsureInitialized(ref accounts[client.GetApplicationHash() % AccountCount], static () => new Account());
    }

    private void RecordRejection(Account account, ClientIdentity client, long nowUs)
    {
        account.Client = client;
        Interlocked.Increment(ref account.Rejections);
        Interlocked.Increment(ref _rejections);
        Volatile.Write(ref _lastRejectionUs, nowUs);
        Volatile.Write(ref _lastRejected, client);
        var dueUs = Volatile.Read(ref _nextReportUs);
        if (nowUs >= dueUs && Interlocked.CompareExchange(ref _nextReportUs, nowUs + ReportIntervalUs, dueUs) == dueUs)
        {
            Report(GetStatus());
        }
    }

    /// <summary>The throttle and the rejections of the clients with one hash. Any thread may use it.</summary>
    private sealed class Account
    {
        internal long PaidUntilUs = RateLimiter.InitialState;
        internal long ReservePaidUntilUs = RateLimiter.InitialState;
        internal long Rejections;
        internal volatile ClientIdentity? Client;
    }
}
