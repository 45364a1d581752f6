using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Features;

/// <summary>What every feature of a broker needs. Anything else belongs in the feature's own record of dependencies. Immutable.</summary>
internal sealed record BrokerContext(
    BrokerConfig Config,
    LiveConfig Live,
    MetadataPublisher Metadata,
    LocalReplicas Replicas,
    INodeThreads Threads,
    IClock Clock,
    OperatorLog Log
);
