using Barnabas.Base.Seams;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Features;
using Barnabas.Broker.Peers;

namespace Barnabas.Broker.Mirroring;

/// <summary>What mirrors need besides the <see cref="BrokerContext"/>. Immutable.</summary>
internal sealed record BrokerMirrorsDependencies
{
    public required string ClusterId { get; init; }

    public required ControllerChannel Controller { get; init; }

    public required AutoTopicCreator AutoTopics { get; init; }

    public required GroupCoordinators Groups { get; init; }

    /// <summary>The transport to source clusters, without TLS.</summary>
    public required ITransport Transport { get; init; }

    /// <summary>Creates connections to the other local brokers.</summary>
    public required Func<BrokerConnections> CreateConnections { get; init; }

    /// <summary>Returns false while this broker may be fenced, so that another broker may be the synchronizer.</summary>
    public required Func<bool> HasValidSession { get; init; }
}
