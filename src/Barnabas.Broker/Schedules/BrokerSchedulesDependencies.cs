using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Features;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Writing;

namespace Barnabas.Broker.Schedules;

/// <summary>What schedules need besides the <see cref="BrokerContext"/>. Immutable.</summary>
internal sealed record BrokerSchedulesDependencies
{
    /// <summary>Allocates the producer IDs of releases.</summary>
    public required ProducerIdAllocator ProducerIds { get; init; }

    public required Func<BrokerConnections, InternalProducer> CreateProducer { get; init; }

    /// <summary>The random seed for the hashes of schedule IDs.</summary>
    public required long NameSeed { get; init; }

    /// <summary>Creates separate connections, so that a slow target does not delay transaction markers.</summary>
    public required Func<BrokerConnections> CreateConnections { get; init; }
}
