using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Client.Connections;

/// <summary>
/// The endpoints of all known brokers, and the choice among them for requests that any broker can serve. Owned by the client's loop.
/// </summary>
internal sealed class EndpointPool
{
    private readonly Dictionary<(BrokerAddress Address, ConnectionUse Use), Endpoint> _endpoints = [];
    private readonly Loop _loop;
    private readonly ConnectionSettings _settings;
    private readonly OverdueWatch _watch;
    private readonly LoopTimer _idleTimer;

    public EndpointPool(Loop loop, ConnectionSettings settings, OverdueWatch watch)
    {
        _watch = watch;
        _loop = loop;
        _settings = settings;
        _idleTimer = new LoopTimer(loop, CloseIdleConnections);
    }

    /// <summary>True from <see cref="Rebootstrap"/> until the next Metadata response.</summary>
    public bool IsBootstrapping { get; set; }

    /// <summary>
    /// Returns to the bootstrap servers over new connections, since their names may now resolve to other addresses (KIP-1102).
    /// </summary>
    public void Rebootstrap()
    {
        IsBootstrapping = true;
        foreach (var endpoint in _endpoints.Values)
        {
            endpoint.Connection?.Retire();
        }
    }

    /// <summary>Returns the endpoint of a broker, without connecting.</summary>
    public Endpoint GetOrAdd(BrokerAddress address, ConnectionUse use = ConnectionUse.Shared)
    {
        if (!_endpoints.TryGetValue((address, use), out var endpoint))
        {
            _endpoints[(address, use)] = endpoint = new Endpoint(address, _loop, _settings, _watch);
        }

        if (!_idleTimer.IsSet)
        {
            _idleTimer.Set(_settings.MaxIdleMs);
        }

        return endpoint;
    }

    /// <summary>
    /// Chooses a broker, in this order of preference: connected, not connected, recently failed. The bootstrap servers are candidates too,
    /// because all broker addresses may have changed.
    /// </summary>
    public Endpoint ChooseAny(ClusterView view, IReadOnlyCollection<Endpoint> alreadyTried, ConnectionUse use = ConnectionUse.Shared)
    {
        Endpoint? best = null;
        var bestRank = (0L, 0.0);
        IEnumerable<BrokerAddress> brokers = IsBootstrapping ? [] : view.Brokers.Values;
        foreach (var address in _settings.AllowsRebootstrap || view.Brokers.Count == 0 ? brokers.Concat(_settings.Bootstrap) : brokers)
        {
            var endpoint = GetOrAdd(address, use);
            var rank =
                (alreadyTried.Contains(endpoint) ? 1L << 40 : 0)
                + (endpoint.Connection is { } busy && (busy.IsOverdue || busy.ThrottledUntilUs > _loop.NowUs) ? 1L << 16 : 0)
                + (
                    endpoint.Connection?.ApiVersions is not null
                        ? 0
                        : 1 + endpoint.ConsecutiveFailures + (endpoint.IsBackingOff ? 1L << 32 : 0)
                );
            var ranked = (rank, ClientPlatform.Current.Random.NextDouble());
            if (best is null || ranked.CompareTo(bestRank) < 0)
            {
                best = endpoint;
                bestRank = ranked;
            }
        }

        Check.That(best is not null);
        return best;
    }

    /// <summary>Closes all endpoints when the client is disposed.</summary>
    public void CloseAll(CallFailure failure)
    {
        _idleTimer.Cancel();
        foreach (var endpoint in _endpoints.Values)
        {
            endpoint.Close(failure);
        }
    }

    private void CloseIdleConnections()
    {
        var isAnyOpen = false;
        foreach (var endpoint in _endpoints.Values)
        {
            endpoint.CloseIdle();
            isAnyOpen |= endpoint.Connection is not null;
        }

        if (isAnyOpen)
        {
            _idleTimer.Set(Math.Max(_settings.MaxIdleMs / 4, 1));
        }
    }
}
