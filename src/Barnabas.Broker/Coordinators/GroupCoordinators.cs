using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// A broker's group coordinators, one per local replica of <c>__consumer_offsets</c>. Immutable except for the state that the shards own;
/// any thread may use it.
/// </summary>
public sealed class GroupCoordinators : PartitionCoordinators<GroupCoordinator, GroupRecord, GroupConfig>, IMetadataSubscriber
{
    private readonly Loop _background;
    private readonly Action<string> _report;
    private readonly ulong _seed;

    /// <summary>Creates the coordinators' container.</summary>
    /// <param name="replicas">This broker's replicas.</param>
    /// <param name="metadata">Provides the partition count of the offsets topic.</param>
    /// <param name="config">The group limits and timeouts.</param>
    /// <param name="background">A loop that may block, for loading.</param>
    /// <param name="random">Generates member IDs.</param>
    /// <param name="report">Logs that a partition cannot be loaded. Called on any thread.</param>
    public GroupCoordinators(
        ReplicaTable replicas,
        MetadataPublisher metadata,
        GroupConfig config,
        Loop background,
        Randomness random,
        Action<string> report
    )
        : base(GroupPartition.Topic, replicas, metadata, config)
    {
        _background = background;
        _seed = random.NextUInt64();
        _report = report;
    }

    /// <summary>Whether the KIP-848 consumer protocol is enabled, both by <c>group.version</c> and by the configuration.</summary>
    public bool IsConsumerProtocolEnabled => Config.OffersConsumerProtocol && Image.Features.GetLevel(SupportedFeatures.GroupVersion) > 0;

    /// <summary>Whether <c>share.version</c> enables share groups.</summary>
    public bool IsShareProtocolEnabled => Image.Features.GetLevel(SupportedFeatures.ShareVersion) > 0;

    /// <summary>Whether streams groups are enabled, both by <c>streams.version</c> and by the configuration.</summary>
    public bool IsStreamsProtocolEnabled => Config.OffersStreamsProtocol && Image.Features.GetLevel(SupportedFeatures.StreamsVersion) > 0;

    /// <summary>The budget of members and pending offsets, or null if they are unlimited.</summary>
    public StateBudget? MemberBudget { get; init; }

    /// <summary>Reaches the share coordinators. By default, they are unavailable.</summary>
    public ShareStateSender ShareState { get; init; } = GroupCoordinator.NoShareState;

    /// <summary>The smallest session timeout that a share group can have.</summary>
    public int MinShareSessionTimeoutMs => Config.Share.SessionTimeoutBoundsMs.Min;

    /// <summary>The smallest session timeout that a streams group can have.</summary>
    public int MinStreamsSessionTimeoutMs => Config.Streams.SessionTimeoutBoundsMs.Min;

    /// <summary>The smallest session timeout that a consumer group can have.</summary>
    public int MinConsumerSessionTimeoutMs => Config.Consumer.SessionTimeoutBoundsMs.Min;

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        foreach (var id in delta.ChangedTopics)
        {
            if (delta.Before.Topics.Find(id) is { } deleted && delta.After.Topics.Find(id) is null)
            {
                ForEachLeader(stateMachine => stateMachine.Host.StateMachine.OnTopicDeleted(deleted.Name, deleted.Id));
            }
        }
    }

    private protected override PartitionStateMachine<GroupCoordinator, GroupRecord> Create(Replica replica, StateMachineErrors errors)
    {
        // Each partition has its own random number generator, so that the IDs generated in one partition do not depend on another.
        var random = new Randomness(_seed + (ulong)replica.Partition.Partition);
        var coordinator = new GroupCoordinator(Config, replica.Shard.Loop, random, () => Image, _background, ShareState);
        var stateMachine = new PartitionStateMachine<GroupCoordinator, GroupRecord>(
            replica,
            coordinator,
            new GroupRecordCodec(),
            errors,
            _background,
            _report
        )
        {
            Progress = Progress,
            Meter = CreateMeter(replica, coordinator.Measure, MemberBudget),
        };
        coordinator.Attach(stateMachine.Submit);
        return stateMachine;
    }
}
