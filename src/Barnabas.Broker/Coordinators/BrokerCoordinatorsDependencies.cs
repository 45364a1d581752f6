using Barnabas.Base.Seams;
using Barnabas.Broker.Budgets;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Features;
using Barnabas.Broker.Peers;

namespace Barnabas.Broker.Coordinators;

/// <summary>What a broker's coordinators need besides the <see cref="BrokerContext"/>. Immutable.</summary>
internal sealed record BrokerCoordinatorsDependencies
{
    public required ControllerChannel Controller { get; init; }

    public required AutoTopicCreator AutoTopics { get; init; }

    public required Func<long> BrokerEpoch { get; init; }

    public required Randomness Randomness { get; init; }

    public required BrokerBudgets Budgets { get; init; }

    /// <summary>Returns false once the broker's session may have expired, so that other brokers may lead its partitions.</summary>
    public required Func<bool> HasValidSession { get; init; }

    /// <summary>The connections for transaction markers and verifications.</summary>
    public required BrokerConnections Brokers { get; init; }

    /// <summary>The connections to the share coordinators of other brokers.</summary>
    public required BrokerConnections ShareStateBrokers { get; init; }
}
