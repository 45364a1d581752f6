using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Quotas;

/// <summary>
/// The client quotas from the latest metadata, and their usage on this broker. The metadata loop updates the rules; any thread may read
/// them and charge usage.
/// </summary>
/// <param name="window">The quota window, which determines the allowed burst.</param>
/// <param name="controllerWindow">The quota window for controller mutations.</param>
/// <param name="maxBytes">The memory for the accounts. Further clients share accounts, as above <see cref="MaxAccounts"/>.</param>
internal sealed class ClientQuotas(QuotaWindow window, QuotaWindow controllerWindow, long maxBytes = long.MaxValue) : IMetadataSubscriber
{
    /// <summary>
    /// The maximum throttle time, which also caps how far a client's recorded usage can exceed its quota. Clients time out after 30 s
    /// without a response, and a longer wait would expire their sessions.
    /// </summary>
    public const long MaxThrottleUs = 30_000_000;

    /// <summary>The maximum time for which partition mutations are rejected. It can be long, because it blocks no other requests.</summary>
    private const long MaxMutationThrottleUs = 3_600_000_000;

    /// <summary>The maximum delay for a new connection. Clients abandon a silent connection after 10 s.</summary>
    public const long MaxConnectionDelayUs = 5_000_000;

    /// <summary>The maximum number of accounts. Further clients share one account per quota type and rate.</summary>
    public const int MaxAccounts = 100_000;

    private const int AccountBytes = 320;
    private const int AccountsBeforeSweep = 1_000;
    private const long SweepPauseUs = 1_000_000;

    /// <summary>One percent of a thread, in microseconds per second.</summary>
    private const double UsPerPercent = 10_000;

    private readonly ConcurrentDictionary<(QuotaKind Kind, QuotaRule Rule), QuotaAccount> _accounts = new();
    private QuotaRules? _clientRules,
        _addressRules;
    private int _count,
        _sweepAt = AccountsBeforeSweep;
    private long _nextSweepUs = long.MinValue;
    private long _bytes;

    /// <summary>Whether any user or client ID quota exists. If not, clients need not be identified.</summary>
    public bool HasClientQuotas => Volatile.Read(ref _clientRules) is not null;

    /// <summary>All accounts in use, for the metrics.</summary>
    public IEnumerable<QuotaAccount> Accounts => _accounts.Select(pair => pair.Value);

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        if (!delta.After.Security.HasSameQuotas(delta.Before.Security))
        {
            var rules = new QuotaRules(delta.After.Security.Quotas);
            Volatile.Write(ref _clientRules, rules.HasClientQuotas ? rules : null);
            Volatile.Write(ref _addressRules, rules.HasAddressQuotas ? rules : null);
        }
    }

    /// <summary>Returns a client's accounts, or null if there are no client quotas.</summary>
    /// <param name="last">The previous result for this connection, which is usually still valid.</param>
    /// <param name="user">The authenticated user.</param>
    /// <param name="clientId">The client ID in UTF-8.</param>
    /// <param name="nowUs">The current monotonic time.</param>
    public ClientQuotaAccounts? GetAccounts(ClientQuotaAccounts? last, string user, ReadOnlySpan<byte> clientId, long nowUs)
    {
        if (Volatile.Read(ref _clientRules) is not { } rules)
        {
            return null;
        }

        if (last?.IsFor(rules, user, clientId) == true)
        {
            return last;
        }

        var name = Encoding.UTF8.GetString(clientId);
        return new ClientQuotaAccounts(rules, user, clientId.ToArray())
        {
            Produced = Find(QuotaKind.Produced),
            Fetched = Find(QuotaKind.Fetched),
            RequestTime = Find(QuotaKind.RequestTime),
        };

        QuotaAccount? Find(QuotaKind kind) => rules.Find(kind, user, name) is { } rule ? GetOrAddAccount(kind, rule, nowUs) : null;
    }

    /// <summary>Returns the account for the partitions that a client creates and deletes, or null if they are unlimited.</summary>
    public QuotaAccount? GetMutationAccount(string user, string clientId, long nowUs) =>
        Volatile.Read(ref _clientRules)?.Find(QuotaKind.Mutations, user, clientId) is { } rule
            ? GetOrAddAccount(QuotaKind.Mutations, rule, nowUs)
            : null;

    /// <summary>Returns the account for connections from an address, or null if they are unlimited.</summary>
    public QuotaAccount? GetConnectionAccount(IPAddress address, long nowUs)
    {
        var perSecond = Volatile.Read(ref _addressRules)?.GetConnectionRate(address) ?? double.PositiveInfinity;
        return double.IsInfinity(perSecond)
            ? null
            : GetOrAddAccount(QuotaKind.Connections, new QuotaRule(perSecond, null, address.ToString()), nowUs);
    }

    private QuotaAccount GetOrAddAccount(QuotaKind kind, QuotaRule rule, long nowUs)
    {
        if (_accounts.TryGetValue((kind, rule), out var known))
        {
            return known;
        }

        if ((Volatile.Read(ref _count) >= Volatile.Read(ref _sweepAt) || !Fits(rule)) && nowUs >= Volatile.Read(ref _nextSweepUs))
        {
            Volatile.Write(ref _nextSweepUs, nowUs + SweepPauseUs);
            Sweep(nowUs);
        }

        rule = Fits(rule) ? rule : new QuotaRule(rule.PerSecond, null, null);
        var account = new QuotaAccount(kind, rule, CreateRateLimiter(kind, rule.PerSecond));
        var stored = _accounts.GetOrAdd((kind, rule), account);
        if (ReferenceEquals(stored, account))
        {
            Interlocked.Increment(ref _count);
            Interlocked.Add(ref _bytes, Measure(rule));
        }

        return stored;
    }

    private static long Measure(QuotaRule rule) => AccountBytes + (2L * ((rule.User?.Length ?? 0) + (rule.ClientId?.Length ?? 0)));

    private bool Fits(QuotaRule rule) => Volatile.Read(ref _count) < MaxAccounts && Volatile.Read(ref _bytes) + Measure(rule) <= maxBytes;

    private RateLimiter CreateRateLimiter(QuotaKind kind, double perSecond) =>
        kind switch
        {
            QuotaKind.RequestTime => new RateLimiter(perSecond * UsPerPercent, window.BurstUs, window.SampleUs),
            QuotaKind.Mutations => new RateLimiter(perSecond, controllerWindow.TotalUs, MaxMutationThrottleUs),
            QuotaKind.Connections => new RateLimiter(perSecond, window.BurstUs, MaxConnectionDelayUs),
            _ => new RateLimiter(perSecond, window.BurstUs, MaxThrottleUs),
        };

    // Removes idle accounts. The next sweep runs when the count has doubled, so that the cost per new account is constant.
    private void Sweep(long nowUs)
    {
        foreach (var (key, account) in _accounts)
        {
            if (account.TryExpire(nowUs) && _accounts.TryRemove(KeyValuePair.Create(key, account)))
            {
                Interlocked.Decrement(ref _count);
                Interlocked.Add(ref _bytes, -Measure(key.Rule));
            }
        }

        Volatile.Write(ref _sweepAt, Math.Clamp(2 * Volatile.Read(ref _count), AccountsBeforeSweep, MaxAccounts));
    }
}
