using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>Caches the coordinators of groups and transactional IDs. Owned by the client's loop.</summary>
internal sealed class Coordinators(ClientCore core)
{
    private readonly Dictionary<Target.Coordinator, BrokerAddress> _known = [];
    private readonly Dictionary<Target.Coordinator, List<Action<CallFault?>>> _waiting = [];

    /// <summary>
    /// Returns the cached coordinator. Otherwise, starts a lookup that calls <paramref name="whenKnown"/>, and returns null.
    /// </summary>
    public BrokerAddress? Find(Target.Coordinator target, Action<CallFault?> whenKnown)
    {
        if (_known.TryGetValue(target, out var address))
        {
            return address;
        }

        if (_waiting.TryGetValue(target, out var waiting))
        {
            waiting.Add(whenKnown);
            return null;
        }

        _waiting[target] = [whenKnown];
        new Ask<FindCoordinatorResponse>
        {
            Target = Target.Any,
            Request = version => FindCoordinatorMessages.CreateRequest(target, version),
            Judge = response => FindCoordinatorMessages.GetCoordinator(response).ErrorCode,
            Done = (response, fault) => Found(target, response, fault),
        }.Start(core, core.Settings.RequestTimeoutMs);
        return null;
    }

    /// <summary>Returns the coordinator's API versions, or null if it is not connected.</summary>
    public ServedApis? Served(Target.Coordinator target) =>
        _known.TryGetValue(target, out var address) ? core.Endpoints.Find(address).Connection?.Served : null;

    /// <summary>Removes a coordinator from the cache, if it is still this broker.</summary>
    public void Forget(Target.Coordinator target, BrokerAddress broker)
    {
        if (_known.TryGetValue(target, out var known) && known == broker)
        {
            _known.Remove(target);
        }
    }

    /// <summary>Empties the cache.</summary>
    public void Clear() => _known.Clear();

    private void Found(Target.Coordinator target, FindCoordinatorResponse? response, CallFault? fault)
    {
        if (fault is null)
        {
            var found = FindCoordinatorMessages.GetCoordinator(response!);
            _known[target] = new BrokerAddress(found.Host, found.Port);
        }

        _waiting.Remove(target, out var waiting);
        foreach (var whenKnown in waiting!)
        {
            whenKnown(fault);
        }
    }
}
