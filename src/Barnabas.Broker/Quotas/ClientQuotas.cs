using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Quotas;

/// <summary>
/// The quotas that hold at this broker, by the newest metadata, and what its clients have taken of them. The metadata loop writes the rules; any
/// thread reads them, and takes.
/// </summary>
/// <param name="window">For how long clients can pay ahead.</param>
/// <param name="ofController">As that, for changes of the metadata.</param>
internal sealed class ClientQuotas(QuotaWindow window, QuotaWindow ofController) : IMetadataSubscriber
{
    /// <summary>
    /// Nobody is told to wait for longer, nor owes more than that time pays off: clients give up after 30 s without an answer, and whoever has to
    /// keep up a session in between would lose it.
    /// </summary>
    public const long WaitUsMax = 30_000_000;

    /// <summary>Partitions are refused for no longer, however many a client has created at once: that is no wait which keeps him from anything else.</summary>
    private const long RefusedUsMax = 3_600_000_000;

    /// <summary>A new connection waits for its turn so long at most; clients give up a connection that says nothing after 10 s.</summary>
    public const long ConnectionWaitUsMax = 5_000_000;

    /// <summary>Accounts at a time. Those that come when so many are in use share one of each kind and rate.</summary>
    public const int AccountsMax = 100_000;

    private const int AccountsBeforeSweep = 1_000;
    private const long SweepPauseUs = 1_000_000;

    /// <summary>Percent of one thread, as microseconds in a second.</summary>
    private const double UsOfPercent = 10_000;

    private readonly ConcurrentDictionary<(QuotaKind Kind, QuotaRule Rule), QuotaAccount> _accounts = new();
    private QuotaRules? _ofClients, _ofAddresses;
    private int _count, _sweepAt = AccountsBeforeSweep;
    private long _nextSweepUs = long.MinValue;

    /// <summary>True while there is a quota for users or client ids: else no client need be known.</summary>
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

    /// <summary>What a client may take; null while there are no quotas at all.</summary>
    /// <param name="last">What this found for the connection before, which mostly holds still.</param>
    /// <param name="user">Who it is.</param>
    /// <param name="clientId">What it calls itself, UTF-8.</param>
    /// <param name="nowUs">The time.</param>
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

    /// <summary>The account for the partitions that a client creates and deletes; null where it may do so with any number.</summary>
    public QuotaAccount? MutationsOf(string user, string clientId, long nowUs) =>
        Volatile.Read(ref _ofClients)?.Find(QuotaKind.Mutations, user, clientId) is { } rule ? AccountOf(QuotaKind.Mutations, rule, nowUs) : null;

    /// <summary>The account for connections from an address; null where it may open any number.</summary>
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

    // The next time at twice of what is in use, so that each account that comes pays for the look at one.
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
