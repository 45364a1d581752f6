using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Raft;

namespace Barnabas.Broker.Node;

/// <summary>The parts of a node that its coordinators and handlers call on. Immutable.</summary>
internal sealed record NodeParts(
    BrokerConfig Config,
    LiveConfig Live,
    AdminContext Admin,
    NodeLogs Logs,
    INodeThreads Threads,
    IClock Clock,
    Randomness Randomness,
    Func<long> BrokerEpoch,
    OperatorLog Log,
    BrokerTraffic? Traffic)
{
    /// <summary>True while the process has hardly any memory left: coordinators take no new groups then.</summary>
    public required Func<bool> LacksMemory { get; init; }

    /// <summary>What the machine has, or the container.</summary>
    public required long MemoryBytes { get; init; }

    /// <summary>False once other brokers may lead what this one led, without its having heard of it.</summary>
    public required Func<bool> HoldsSession { get; init; }

    /// <summary>The way to other brokers for what coordinators ask.</summary>
    public required BrokerLinks Others { get; init; }

    /// <summary>Where a broker listens for others; null while it is not known.</summary>
    public required Func<int, HostAndPort?> AddressOf { get; init; }

    /// <summary>The controller, and the newest metadata.</summary>
    public QuorumDriver Quorum => Admin.Quorum;
}
