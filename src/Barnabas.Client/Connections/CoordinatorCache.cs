using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>Caches the coordinators of groups and transactional IDs. Owned by the client's loop.</summary>
internal sealed class CoordinatorCache(ClientCore core)
{
    private readonly Dictionary<RequestTarget.Coordinator, BrokerAddress> _known = [];
    private readonly Dictionary<RequestTarget.Coordinator, Lookup> _lookups = [];

    /// <summary>
    /// Returns the cached coordinator. Otherwise, starts a lookup that calls <paramref name="onResolved"/>, and returns null.
    /// </summary>
    public BrokerAddress? Find(RequestTarget.Coordinator target, Action<CallFailure?> onResolved)
    {
        if (_known.TryGetValue(target, out var address))
        {
            return address;
        }

        if (_lookups.TryGetValue(target, out var lookup))
        {
            lookup.Waiting.Add(onResolved);
            return null;
        }

        var request = new RetryingRequest<FindCoordinatorResponse>
        {
            Target = RequestTarget.Any,
            CreateRequest = version => FindCoordinatorMessages.CreateRequest(target, version),
            GetError = response => FindCoordinatorMessages.GetCoordinator(response).ErrorCode,
            OnCompleted = (response, failure) => OnLookupCompleted(target, response, failure),
        };
        _lookups[target] = new(request, [onResolved]);
        request.Start(core, core.Settings.RequestTimeoutMs);
        return null;
    }

    /// <summary>Returns why a running lookup is being retried, or null.</summary>
    public CallFailure? FindPendingFailure(RequestTarget.Coordinator target) => _lookups.GetValueOrDefault(target)?.Request.LastFailure;

    /// <summary>Returns the coordinator's API versions, or null if it is not connected.</summary>
    public BrokerApiVersions? GetApiVersions(RequestTarget.Coordinator target) =>
        _known.TryGetValue(target, out var address) ? core.Endpoints.GetOrAdd(address).Connection?.ApiVersions : null;

    /// <summary>Caches the result of a successful lookup.</summary>
    public void Add(RequestTarget.Coordinator target, FindCoordinatorResponse.Coordinator found) =>
        _known[target] = new BrokerAddress(found.Host, found.Port);

    /// <summary>Removes a cached coordinator, unless the cache already holds a different broker.</summary>
    public void Invalidate(RequestTarget.Coordinator target, BrokerAddress broker)
    {
        if (_known.TryGetValue(target, out var known) && known == broker)
        {
            _known.Remove(target);
        }
    }

    /// <summary>Empties the cache.</summary>
    public void Clear() => _known.Clear();

    private void OnLookupCompleted(RequestTarget.Coordinator target, FindCoordinatorResponse? response, CallFailure? failure)
    {
        if (failure is null)
        {
            Add(target, FindCoordinatorMessages.GetCoordinator(response!));
        }

        _lookups.Remove(target, out var lookup);
        foreach (var onResolved in lookup!.Waiting)
        {
            onResolved(failure);
        }
    }

    private sealed record Lookup(RetryingRequest<FindCoordinatorResponse> Request, List<Action<CallFailure?>> Waiting);
}
