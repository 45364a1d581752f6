using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Handlers.Admin;

/// <summary>What the handlers of metadata and administration stand on. Immutable, for any thread.</summary>
/// <param name="NodeId">This node.</param>
/// <param name="ClusterId">The cluster's id, as meta.properties has it.</param>
/// <param name="Quorum">The newest metadata, and the state of the quorum.</param>
/// <param name="Controller">The way to the active controller.</param>
/// <param name="Config">The broker's configuration as it is now.</param>
/// <param name="WhenApplied">Runs an action once this broker's partitions are as the metadata up to an offset wants them.</param>
public sealed record AdminContext(
    int NodeId, string ClusterId, QuorumDriver Quorum, ControllerChannel Controller, Func<BrokerConfig> Config,
    Action<long, Action> WhenApplied)
{
    /// <summary>Operations that everyone may do with a topic, where nobody is kept from anything: a bit per operation's number.</summary>
    public static int TopicOperations { get; } = ResourceKinds.OperationsOf(ResourceKind.Topic);

    /// <summary>As <see cref="TopicOperations"/>, for the cluster.</summary>
    public static int ClusterOperations { get; } = ResourceKinds.OperationsOf(ResourceKind.Cluster);

    /// <summary>Judges who may do what; null where everybody may do everything.</summary>
    internal Authorizer? Authorizer { get; init; }

    /// <summary>Told who did what, and of log-ins that failed; null where nobody reads it.</summary>
    internal AuditLog? Audit { get; init; }

    /// <summary>
    /// Gets what keeps this node from using the keys and certificates that a configuration names, or null, on any thread; null where nothing has TLS.
    /// </summary>
    internal Action<BrokerConfig, Action<string?>>? JudgeCertificates { get; init; }

    /// <summary>The newest committed metadata.</summary>
    public MetadataImage Image => Quorum.Publisher.Image;

    /// <summary>
    /// Runs <paramref name="done"/> on the metadata loop once this broker's partitions are as the newest metadata wants them, or after so many milliseconds: a
    /// disk that is slow must not hang every client that asks.
    /// </summary>
    internal void AwaitPartitions(long waitMsMax, Action done) => Quorum.Post(() =>
    {
        var late = new LoopTimer(Quorum.Loop, done);
        late.Set(waitMsMax);
        WhenApplied(Image.EndOffset, () => Quorum.Post(() =>
        {
            if (late.IsSet)
            {
                late.Cancel();
                done();
            }
        }));
    });
}
