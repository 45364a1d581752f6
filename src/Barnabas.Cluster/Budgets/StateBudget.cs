using System.Collections.Immutable;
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

    // An allowance outlasts a quiet night, and the time that partitions take to load.
    private const long AllowanceEndUs = 86_400_000_000;

    private static readonly RateLimiter Throttle = new(PerSecond: 2048, MaxBurstUs: 60_000_000, MaxDebtUs: 600_000_000);

    // A throttle only delays a runaway client. The upper half of each throttled range is therefore reserved for the clients that have added
    // less than about 128 KB in a day.
    private static readonly RateLimiter Reserve = new(PerSecond: 1.5, MaxBurstUs: 86_400_000_000, MaxDebtUs: 3_600_000_000);

    private Account?[]? _accounts;
    private ClientIdentity? _lastRejected;
    private Allowance _allowance = new(InheritedState.None, []);
    private long? _fitsSinceUs;
    private long _usedBytes,
        _rejections,
        _lastRejectionUs,
        _nextReportUs = long.MinValue;
    private int _partitions;

    /// <summary>Returns whether the heap is nearly exhausted, for any reason. New state is then rejected. Called on any thread.</summary>
    public Func<bool> IsLowOnMemory { get; init; } = static () => false;

    /// <summary>Called after a rejection, at most once a minute, on any thread.</summary>
    public Action<StateBudgetStatus> Report { get; init; } = static _ => { };

    /// <summary>Called after a change of <see cref="Inherited"/>, on any thread.</summary>
    public Action InheritedChanged { get; init; } = static () => { };

    /// <summary>The kind of state.</summary>
    public ClientStateKind Kind => kind;

    /// <summary>The state as the broker first found it.</summary>
    public InheritedState Inherited => Volatile.Read(ref _allowance).Inherited;

    /// <summary>The estimated memory of the state.</summary>
    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <summary>
    /// The budget without an allowance. Only a leader loads a coordinator's state, so a broker may use the fraction that corresponds to the
    /// partitions that it has loaded. The rest is reserved for the partitions that it follows, and may have to load at any time.
    /// </summary>
    public long ConfiguredBytes =>
        Volatile.Read(ref _partitions) is var partitions and > 0
            ? maxBytes * Math.Min(Volatile.Read(ref _allowance).Loaded.Length, partitions) / partitions
            : maxBytes;

    /// <summary>The current budget, which is the allowance for inherited state if that is larger.</summary>
    public long BudgetBytes => Math.Max(ConfiguredBytes, AllowanceBytes);

    /// <summary>Whether the state exceeds the configured budget, and an allowance raises that budget.</summary>
    public bool NeedsAllowance => Math.Min(UsedBytes, AllowanceBytes) > ConfiguredBytes;

    /// <summary>Whether the state has nearly used the configured budget, and has outgrown any allowance.</summary>
    public bool IsNearlyUsed => UsedBytes > Math.Max(ConfiguredBytes / 8 * 7, AllowanceBytes);

    private long AllowanceBytes => Volatile.Read(ref _allowance).Bytes;

    /// <summary>Enables the allowance. Call before any state is loaded.</summary>
    public void Restore(InheritedState stored) =>
        // The total of the producers does not say which replicas it includes, so its measurement cannot continue.
        UpdateInherited(_ => kind == ClientStateKind.ProducerIds && !stored.Sizes.IsEmpty ? stored with { IsFinal = true } : stored);

    /// <summary>Ends the allowance once the configured budget has sufficed for a day. Call periodically, on one loop.</summary>
    public void ReviewAllowance(long nowUs)
    {
        var configuredBytes = ConfiguredBytes;
        var isUnneeded = AllowanceBytes > configuredBytes && UsedBytes / 4 * 5 <= configuredBytes;
        _fitsSinceUs = isUnneeded ? _fitsSinceUs ?? nowUs : null;
        if (nowUs - _fitsSinceUs >= AllowanceEndUs)
        {
            UpdateInherited(_ => InheritedState.None);
        }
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

        // A flood also fills the partitions that this broker has not measured yet.
        if (!Inherited.IsFinal && !Fits(bytes, NewEighths))
        {
            UpdateInherited(inherited => inherited with { IsFinal = true });
        }

        var account = GetAccount(client);
        var paidUntilUs = Volatile.Read(ref account.PaidUntilUs);
        var reserveUs = Volatile.Read(ref account.ReservePaidUntilUs);
        var reservedBytes = RateLimiter.GetWaitUs(reserveUs, nowUs) == 0 ? 0 : ConfiguredBytes / 16;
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

    /// <summary>Adds to the number of a coordinator's local partitions, among which the budget is divided.</summary>
    internal void CountPartitions(int change) => Interlocked.Add(ref _partitions, change);

    /// <summary>Adds a partition's share of the budget and of the allowance, or removes it.</summary>
    internal void SetLoaded(int partition, bool isLoaded) =>
        ImmutableInterlocked.Update(ref _allowance, old => new Allowance(
            old.Inherited,
            isLoaded ? old.Loaded.Add(partition) : old.Loaded.Remove(partition)
        ));

    /// <summary>Records the size of a coordinator partition as inherited, unless the broker has ever measured that partition.</summary>
    internal void InheritPartition(int partition, long bytes) => UpdateInherited(known => known.Add(partition, bytes));

    /// <summary>Sets the inherited size of state that is measured as a whole.</summary>
    internal void InheritTotal(long bytes) =>
        UpdateInherited(known => known.IsFinal ? known : known with { Sizes = known.Sizes.SetItem(0, bytes) });

    private void UpdateInherited(Func<InheritedState, InheritedState> update)
    {
        if (
            ImmutableInterlocked.Update(ref _allowance, old =>
                update(old.Inherited) is var next && next != old.Inherited ? new Allowance(next, old.Loaded) : old
            )
        )
        {
            InheritedChanged();
        }
    }

    // An allowance shifts the limits instead of scaling them, so that a flood cannot add half of a large inherited state.
    private bool Fits(long bytes, int eighths) => UsedBytes + bytes <= BudgetBytes + (ConfiguredBytes / 8 * (eighths - NewEighths));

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

    /// <summary>The inherited size of the loaded partitions, plus a quarter for fluctuation. Immutable.</summary>
    private sealed class Allowance(InheritedState inherited, ImmutableArray<int> loaded)
    {
        internal InheritedState Inherited { get; } = inherited;

        internal ImmutableArray<int> Loaded { get; } = loaded;

        internal long Bytes { get; } = loaded.Sum(partition => inherited.Sizes.GetValueOrDefault(partition)) / 4 * 5;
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
