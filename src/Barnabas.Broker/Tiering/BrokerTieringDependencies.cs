using Barnabas.Base.Failures;
using Barnabas.Base.Seams;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Schemas;
using Barnabas.Broker.Writing;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Tiering;

/// <summary>What <see cref="BrokerTiering"/> needs from its node. Immutable.</summary>
internal sealed record BrokerTieringDependencies
{
    public required string ClusterId { get; init; }

    public required IObjectStore Store { get; init; }

    public required IDisk Disk { get; init; }

    public required TieringFiles Files { get; init; }

    /// <summary>The connections that read the metadata topic.</summary>
    public required BrokerConnections Brokers { get; init; }

    public required InternalProducer Producer { get; init; }

    public required AutoTopicCreator AutoTopics { get; init; }

    public required BrokerSchemas Schemas { get; init; }

    public required Func<bool> HasValidSession { get; init; }

    /// <summary>Returns the epoch of this process's registration.</summary>
    public required Func<long> BrokerEpoch { get; init; }

    /// <summary>Reports to the controller that a leader has recovered.</summary>
    public required Action<Replica> OnLeaderRecovered { get; init; }

    public required Randomness Randomness { get; init; }

    public required ContainedFailures Failures { get; init; }

    /// <summary>The memory of the host or container.</summary>
    public required long MemoryBytes { get; init; }

    public required int ChunkBytes { get; init; }
}
