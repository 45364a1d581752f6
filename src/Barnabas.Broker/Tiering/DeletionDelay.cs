using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Tiering;

namespace Barnabas.Broker.Tiering;

/// <summary>
/// Keeps deleted objects for a period, because a copy of the cluster may have deleted them by mistake. The store has the beginning of each
/// topic's period, so restarts do not extend it. Owned by one worker at a time; blocks.
/// </summary>
internal sealed class DeletionDelay(BrokerContext broker, TieringDependencies tier, IObjectStore store, StoreKeys keys)
{
    private Dictionary<(Uuid TopicId, int Owner), long> _sinceMs = [];
    private HashSet<Uuid> _expired = [];

    private long PeriodMs => tier.GetDeletionDelayMs();

    /// <summary>Begins the periods of newly deleted topics. Returns those whose periods have passed, and deletes their catalogs.</summary>
    public HashSet<Uuid> SelectExpired(List<Uuid> topics)
    {
        var owner = tier.GetOwnershipVersion();
        _sinceMs = topics.ToDictionary(id => (id, owner), id => _sinceMs.TryGetValue((id, owner), out var known) ? known : Begin(id));
        HashSet<Uuid> expired = [.. topics.Where(id => PeriodMs == 0 || tier.GetTrustedTimeMs() - _sinceMs[(id, owner)] >= PeriodMs)];
        foreach (var id in expired.Except(_expired))
        {
            tier.VerifyOwner();
            tier.Catalogs.DeleteCatalogs(id);
        }

        return _expired = expired;
    }

    private long Begin(Uuid topicId)
    {
        tier.VerifyOwner();
        var folder = $"{keys.Deletions}{topicId}/";
        if (store.ListNames(folder).Min(name => store.FindNumber(folder + name)) is { } sinceMs)
        {
            return sinceMs;
        }

        // Several brokers may begin concurrently, so each has a separate object.
        var nowMs = tier.GetTrustedTimeMs();
        store.WriteText($"{folder}{broker.Config.NodeId}", $"{nowMs}\n");
        return nowMs;
    }
}
