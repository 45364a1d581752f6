using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Extensions;

namespace Barnabas.Broker.Features;

/// <summary>
/// A part of a broker that follows the metadata and the local replicas. The node creates its features before it opens the first log, so
/// a feature sees every replica. A feature overrides only the methods that it needs.
/// </summary>
internal abstract class BrokerFeature : IMetadataSubscriber
{
    /// <summary>Runs on the metadata loop before the first metadata change, while the logs are loading.</summary>
    public virtual void Start() { }

    /// <inheritdoc/>
    public virtual void OnMetadata(MetadataDelta delta) { }

    /// <inheritdoc cref="ReplicaExtensionFactory"/>
    public virtual ReplicaExtension? CreateExtension(Replica replica) => null;

    /// <summary>Handles a local replica that was created, changed or removed. Runs on the loop that owns the table of replicas.</summary>
    public virtual void OnReplica(Replica replica, bool isPresent) { }

    /// <summary>
    /// Adds the faults that the feature has now, for <c>barnabas doctor</c>, the console and the metrics. Any thread may call it, including
    /// the watchdog's, so it reads only published state and never waits for a disk or a loop.
    /// </summary>
    public virtual void ListConditions(List<Condition> conditions) { }

    /// <summary>Fails the requests that wait for the feature. The logs are still open.</summary>
    public virtual void Stop() { }
}
