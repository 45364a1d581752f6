using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Raft;

namespace Barnabas.Broker.Node;

/// <summary>What a broker's coordinators, replication and handlers depend on. Immutable.</summary>
internal sealed record BrokerStageDependencies(
    BrokerConfig Config,
    LiveConfig Live,
    AdminContext Admin,
    LogManager Logs,
    INodeThreads Threads,
    IClock Clock,
    Randomness Randomness,
    Func<long> BrokerEpoch,
    OperatorLog Log,
    BrokerTraffic Traffic
)
{
    /// <summary>Returns whether the process is low on memory, in which case coordinators reject new groups.</summary>
    public required Func<bool> IsLowOnMemory { get; init; }

    /// <summary>Returns false once the broker's session may have expired, so that other brokers may lead its partitions.</summary>
    public required Func<bool> HasValidSession { get; init; }

    /// <summary>The connections to other brokers that coordinators use.</summary>
    public required BrokerConnections Brokers { get; init; }

    /// <summary>The connections to the share coordinators of other brokers.</summary>
    public required BrokerConnections ShareStateBrokers { get; init; }

    /// <summary>Creates missing topics automatically.</summary>
    public required AutoTopicCreator AutoTopics { get; init; }

    /// <summary>Returns a broker's inter-broker address, or null if it is unknown.</summary>
    public required Func<int, HostAndPort?> FindAddress { get; init; }

    /// <summary>The quorum driver, which publishes the latest metadata.</summary>
    public QuorumDriver Quorum => Admin.Quorum;
}
