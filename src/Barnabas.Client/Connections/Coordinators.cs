using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>Who coordinates which group or transactional id, as far as it was asked for. Owned by the client's loop.</summary>
internal sealed class Coordinators(ClientCore core)
{
    private readonly Dictionary<Target.Coordinator, BrokerAddress> _known = [];
    private readonly Dictionary<Target.Coordinator, List<Action<CallFault?>>> _waiting = [];

    /// <summary>The coordinator, or null: then it is looked for, and <paramref name="whenKnown"/> is called.</summary>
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

    /// <summary>What the coordinator speaks; null while there is no connection to it.</summary>
    public ServedApis? Served(Target.Coordinator target) =>
        _known.TryGetValue(target, out var address) ? core.Endpoints.Find(address).Connection?.Served : null;

    /// <summary>That broker does not coordinate it, or is not there.</summary>
    public void Forget(Target.Coordinator target, BrokerAddress broker)
    {
        if (_known.TryGetValue(target, out var known) && known == broker)
        {
            _known.Remove(target);
        }
    }

    /// <summary>Every coordinator is looked up again.</summary>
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
