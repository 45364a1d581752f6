using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Handlers.Admin;

/// <summary>The dependencies of the metadata and admin handlers. Immutable; safe for any thread.</summary>
/// <param name="NodeId">The ID of this node.</param>
/// <param name="ClusterId">The cluster ID from meta.properties.</param>
/// <param name="Quorum">Provides the latest metadata and the state of the quorum.</param>
/// <param name="Controller">The channel to the active controller.</param>
/// <param name="Config">Returns the broker's current configuration.</param>
/// <param name="WhenApplied">Runs an action once the replicas of some topics (null: all) reflect the metadata up to an offset.</param>
public sealed record AdminContext(
    int NodeId,
    string ClusterId,
    QuorumDriver Quorum,
    ControllerChannel Controller,
    Func<BrokerConfig> Config,
    Action<long, IReadOnlySet<string>?, Action> WhenApplied
)
{
    /// <summary>The authorized operations on a topic when no authorizer is configured, as a bit set indexed by operation code.</summary>
    public static int TopicOperations { get; } = ResourceKinds.GetOperations(ResourceKind.Topic);

    /// <summary>
    /// The authorized operations on the cluster when no authorizer is configured, as a bit set indexed by operation code.
    /// </summary>
    public static int ClusterOperations { get; } = ResourceKinds.GetOperations(ResourceKind.Cluster);

    /// <summary>The authorizer, or null if all requests are allowed.</summary>
    internal Authorizer? Authorizer { get; init; }

    /// <summary>Records authorization decisions and failed authentications. Null if auditing is disabled.</summary>
    internal AuditLog? Audit { get; init; }

    /// <summary>
    /// Validates the keys and certificates of a configuration, and calls back on any thread with an error message or null. Null if no
    /// listener uses TLS.
    /// </summary>
    internal Action<BrokerConfig, Action<string?>>? ValidateCertificates { get; init; }

    /// <summary>The latest committed metadata.</summary>
    public MetadataImage Image => Quorum.Publisher.Image;

    /// <summary>
    /// Runs <paramref name="callback"/> on the metadata loop once the local replicas of the topics reflect the latest metadata, or after
    /// the timeout. The timeout keeps a slow disk from blocking every client.
    /// </summary>
    internal void WhenPartitionsReady(IReadOnlySet<string>? topics, long timeoutMs, Action callback) =>
        Quorum.Post(() =>
        {
            var timeout = new LoopTimer(Quorum.Loop, callback);
            timeout.Set(timeoutMs);
            WhenApplied(Image.EndOffset, topics, () => Quorum.Post(() =>
                {
                    if (timeout.IsSet)
                    {
                        timeout.Cancel();
                        callback();
                    }
                }));
        });
}
