using Barnabas.Base.Failures;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Features;
using Barnabas.Broker.Writing;
using Barnabas.Cluster.Budgets;

namespace Barnabas.Broker.Shares;

/// <summary>What share groups need besides the <see cref="BrokerContext"/>. Immutable.</summary>
internal sealed record BrokerSharesDependencies
{
    /// <summary>Reaches the share coordinators.</summary>
    public required ShareStateClient State { get; init; }

    /// <summary>Provides the loops that wait for the disk.</summary>
    public required BackgroundReader BackgroundReader { get; init; }

    public required AutoTopicCreator AutoTopics { get; init; }

    /// <summary>Returns false once the broker's session may have expired, so that other brokers may lead its partitions.</summary>
    public required Func<bool> HasValidSession { get; init; }

    /// <summary>Has dedicated connections, so that a slow dead-letter topic does not delay acknowledgements.</summary>
    public required InternalProducer DeadLetterProducer { get; init; }

    /// <summary>Lists the dead letters that cannot be written.</summary>
    public required ContainedFailures Failures { get; init; }

    public required StateBudget SessionBudget { get; init; }
}
