using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Quotas;

/// <summary>
/// The client quotas from the latest metadata, and their usage on this broker. The metadata loop updates the rules; any thread may read
/// them and charge usage.
/// </summary>
/// <param name="window">The quota window, which determines the allowed burst.</param>
/// <param name="ofController">The quota window for controller mutations.</param>
internal sealed class ClientQuotas(QuotaWindow window, QuotaWindow ofController) : IMetadataSubscriber
{
    /// <summary>
    /// The maximum throttle time, which also caps a client's debt. Clients time out after 30 s without a response, and a longer wait would
    /// expire their sessions.
    /// </summary>
    public const long WaitUsMax = 30_000_000;

    /// <summary>The maximum time for which partition mutations are rejected. It can be long, because it blocks no other requests.</summary>
    private const long RefusedUsMax = 3_600_000_000;

    /// <summary>The maximum delay for a new connection. Clients abandon a silent connection after 10 s.</summary>
    public const long ConnectionWaitUsMax = 5_000_000;

    /// <summary>The maximum number of accounts. Further clients share one account per quota type and rate.</summary>
    public const int AccountsMax = 100_000;

    private const int AccountsBeforeSweep = 1_000;
    private const long SweepPauseUs = 1_000_000;

    /// <summary>One percent of a thread, in microseconds per second.</summary>
    private const double UsOfPercent = 10_000;

    private readonly ConcurrentDictionary<(QuotaKind Kind, QuotaRule Rule), QuotaAccount> _accounts = new();
    private QuotaRules? _ofClients, _ofAddresses;
    private int _count, _sweepAt = AccountsBeforeSweep;
    private long _nextSweepUs = long.MinValue;

    /// <summary>Whether any user or client ID quota exists. If not, clients need not be identified.</summary>
    public bool HoldClients => Volatile.Read(ref _ofClients) is not null;

    /// <summary>All accounts in use, for the metrics.</summary>
    public IEnumerable<QuotaAccount> Accounts => _accounts.Select(pair => pair.Value);

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        if (!delta.After.Kept.HasQuotasOf(delta.Before.Kept))
        {
            var rules = new QuotaRules(delta.After.Kept.Quotas);
            Volatile.Write(ref _ofClients, rules.HoldClients ? rules : null);
            Volatile.Write(ref _ofAddresses, rules.HoldAddresses ? rules : null);
        }
    }

    /// <summary>Returns a client's accounts, or null if there are no client quotas.</summary>
    /// <param name="last">The previous result for this connection, which is usually still valid.</param>
    /// <param name="user">The authenticated user.</param>
    /// <param name="clientId">The client ID in UTF-8.</param>
    /// <param name="nowUs">The current monotonic time.</param>
    public ClientAllowance? AllowanceOf(ClientAllowance? last, string user, ReadOnlySpan<byte> clientId, long nowUs)
    {
        if (Volatile.Read(ref _ofClients) is not { } rules)
        {
            return null;
        }

        if (last?.IsFor(rules, user, clientId) == true)
        {
            return last;
        }

        var name = Encoding.UTF8.GetString(clientId);
        return new ClientAllowance(rules, user, clientId.ToArray())
        {
            Produced = Find(QuotaKind.Produced),
            Fetched = Find(QuotaKind.Fetched),
            RequestTime = Find(QuotaKind.RequestTime),
        };

        QuotaAccount? Find(QuotaKind kind) => rules.Find(kind, user, name) is { } rule ? AccountOf(kind, rule, nowUs) : null;
    }

    /// <summary>Returns the account for the partitions that a client creates and deletes, or null if they are unlimited.</summary>
    public QuotaAccount? MutationsOf(string user, string clientId, long nowUs) =>
        Volatile.Read(ref _ofClients)?.Find(QuotaKind.Mutations, user, clientId) is { } rule ? AccountOf(QuotaKind.Mutations, rule, nowUs) : null;

    /// <summary>Returns the account for connections from an address, or null if they are unlimited.</summary>
    public QuotaAccount? ConnectionsOf(IPAddress address, long nowUs)
    {
        var perSecond = Volatile.Read(ref _ofAddresses)?.ConnectionsPerSecond(address) ?? double.PositiveInfinity;
        return double.IsInfinity(perSecond) ? null
            : AccountOf(QuotaKind.Connections, new QuotaRule(perSecond, null, address.ToString()), nowUs);
    }

    private QuotaAccount AccountOf(QuotaKind kind, QuotaRule rule, long nowUs)
    {
        if (_accounts.TryGetValue((kind, rule), out var known))
        {
            return known;
        }

        if (Volatile.Read(ref _count) >= Volatile.Read(ref _sweepAt) && nowUs >= Volatile.Read(ref _nextSweepUs))
        {
            Volatile.Write(ref _nextSweepUs, nowUs + SweepPauseUs);
            Sweep(nowUs);
        }

        rule = Volatile.Read(ref _count) < AccountsMax ? rule : new QuotaRule(rule.PerSecond, null, null);
        var account = new QuotaAccount(kind, rule, PaceOf(kind, rule.PerSecond));
        var kept = _accounts.GetOrAdd((kind, rule), account);
        if (ReferenceEquals(kept, account))
        {
            Interlocked.Increment(ref _count);
        }

        return kept;
    }

    private Pace PaceOf(QuotaKind kind, double perSecond) => kind switch
    {
        QuotaKind.RequestTime => new Pace(perSecond * UsOfPercent, window.AheadUs, window.SampleUs),
        QuotaKind.Mutations => new Pace(perSecond, ofController.WholeUs, RefusedUsMax),
        QuotaKind.Connections => new Pace(perSecond, window.AheadUs, ConnectionWaitUsMax),
        _ => new Pace(perSecond, window.AheadUs, WaitUsMax),
    };

    // The next sweep runs when the count has doubled, so that the cost per new account is constant.
    private void Sweep(long nowUs)
    {
        foreach (var (key, account) in _accounts)
        {
            if (account.TryForget(nowUs) && _accounts.TryRemove(KeyValuePair.Create(key, account)))
            {
                Interlocked.Decrement(ref _count);
            }
        }

        Volatile.Write(ref _sweepAt, Math.Clamp(2 * Volatile.Read(ref _count), AccountsBeforeSweep, AccountsMax));
    }
}
