using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Tiering;

namespace Barnabas.Broker.Tiering;

/// <summary>
/// Keeps the objects of deleted topics for a period, because a copy of the cluster may have deleted them by mistake. The store has the
/// beginning of each period, so restarts do not extend it. Owned by one worker at a time; blocks.
/// </summary>
internal sealed class DeletionDelay(BrokerContext broker, TieringDependencies tier, IObjectStore store, StoreKeys keys)
{
    private Dictionary<(Uuid TopicId, int Owner), long> _sinceMs = [];

    /// <summary>Begins the periods of newly deleted topics, and returns the topics whose periods have passed.</summary>
    public HashSet<Uuid> SelectExpired(List<Uuid> topics)
    {
        var owner = tier.GetOwnershipVersion();
        var periodMs = broker.Live.Broker.Long("barnabas.tier.deleted.topic.retention.ms");
        _sinceMs = topics.ToDictionary(id => (id, owner), id => _sinceMs.TryGetValue((id, owner), out var known) ? known : Begin(id));
        return [.. topics.Where(id => periodMs == 0 || tier.GetTrustedTimeMs() - _sinceMs[(id, owner)] >= periodMs)];
    }

    private long Begin(Uuid topicId)
    {
        tier.VerifyOwner();
        tier.Catalogs.DeleteCatalogs(topicId);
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
