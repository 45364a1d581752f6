using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Features;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Metrics.Lag;
using Barnabas.Broker.Network;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>The components of a broker that its statistics are read from. Immutable.</summary>
/// <param name="Network">The network of the broker listeners.</param>
/// <param name="Replicas">The local replicas.</param>
/// <param name="Groups">The local group coordinators.</param>
/// <param name="Traffic">The traffic counters.</param>
/// <param name="Leaders">Sends requests to the leaders of other brokers' partitions.</param>
/// <param name="Background">The host for the statistics loop.</param>
/// <param name="Clock">The broker's clock.</param>
/// <param name="Log">The broker's log.</param>
/// <param name="Failures">The node's contained failures.</param>
/// <param name="Conditions">The broker's current and recent faults.</param>
internal sealed record StatisticsSources(
    NetworkServer Network,
    ReplicaTable Replicas,
    GroupCoordinators Groups,
    BrokerTraffic Traffic,
    RemoteLeaders Leaders,
    ILoopHost Background,
    IClock Clock,
    OperatorLog Log,
    ContainedFailures Failures,
    ConditionHistory Conditions
)
{
    public MetadataImage Image => Groups.Image;

    public TrafficSnapshot ReadTraffic() => new(Traffic, Image.Topics, Clock.MonotonicUs);

    public GroupLagReader CreateLagReader() => new(Groups, Replicas, Leaders, Clock);
}
