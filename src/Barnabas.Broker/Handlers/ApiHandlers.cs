using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Budgets;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Config;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Handlers.Admin.Cluster;
using Barnabas.Broker.Handlers.Admin.Configs;
using Barnabas.Broker.Handlers.Admin.Security;
using Barnabas.Broker.Handlers.Admin.Topics;
using Barnabas.Broker.Handlers.Controller;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Handlers.Groups;
using Barnabas.Broker.Handlers.Metadata;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Handlers.Producing;
using Barnabas.Broker.Handlers.Raft;
using Barnabas.Broker.Handlers.Shares;
using Barnabas.Broker.Handlers.Transactions;
using Barnabas.Broker.Metrics.Statistics;
using Barnabas.Broker.Mirroring;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Broker.Schemas;
using Barnabas.Broker.Shares;
using Barnabas.Broker.ShareState;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.LogManagement;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers;

/// <summary>The dependencies of the handlers on broker listeners. Immutable.</summary>
internal sealed record BrokerHandlerDependencies
{
    public required AdminContext Admin { get; init; }

    public required LocalReplicas Replicas { get; init; }

    public required ReplicaDirectories Directories { get; init; }

    public required GroupCoordinators Groups { get; init; }

    public required TransactionCoordinators Transactions { get; init; }

    /// <summary>The share sessions and share partitions of the partitions that this broker leads.</summary>
    public required BrokerShares Shares { get; init; }

    public required ShareCoordinators ShareCoordinators { get; init; }

    /// <summary>Verifies with the coordinator that a partition belongs to a producer's ongoing transaction.</summary>
    public required TransactionVerifier Verifier { get; init; }

    public required ProducerIdAllocator ProducerIds { get; init; }

    public required BrokerBudgets Budgets { get; init; }

    /// <summary>Creates missing topics automatically.</summary>
    public required AutoTopicCreator AutoTopics { get; init; }

    /// <summary>Recently deleted topics, which a Metadata request must not recreate while a client verifies the deletion.</summary>
    public required RecentlyDeletedTopics DeletedTopics { get; init; }

    public required FetchSessionCache FetchSessions { get; init; }

    /// <summary>Reads records that are not in the page cache.</summary>
    public required BackgroundReader BackgroundReader { get; init; }

    /// <summary>Loops that may block, for batches that are expensive to validate.</summary>
    public required Loop[] SlowBatches { get; init; }

    /// <summary>A loop that may block, for offset lookups and other log queries.</summary>
    public required Loop Lookups { get; init; }

    public required IClock Clock { get; init; }

    /// <summary>Sends ISR changes to the controller.</summary>
    public required IsrProposals IsrProposals { get; init; }

    /// <summary>Throttles the data that leaders send to followers during a reassignment.</summary>
    public required ReplicationThrottle LeaderThrottle { get; init; }

    /// <summary>The leaders to which this broker's replica fetchers have lost their connection.</summary>
    public required UnreachableLeaders LostLeaders { get; init; }

    /// <summary>Returns true while this broker may be fenced, unless <c>barnabas.healing.enable</c> is false.</summary>
    public required Func<bool> MayBeReplaced { get; init; }

    /// <summary>Notes the fetches of followers, or null.</summary>
    public FollowerContacts? Followers { get; init; }

    /// <summary>The connections to other brokers, or null if there are none.</summary>
    public BrokerConnections? Brokers { get; init; }

    /// <summary>The per-topic traffic counters.</summary>
    public required BrokerTraffic Traffic { get; init; }

    public required BrokerStatistics Statistics { get; init; }

    public required BrokerMirrors Mirrors { get; init; }

    public required BrokerSchemas Schemas { get; init; }

    /// <summary>Resolves the partitions in a request.</summary>
    public PartitionFinder Partitions => new(Replicas.Table, () => Admin.Image);
}

/// <summary>
/// The table of supported APIs, ordered by API key, with the listeners that serve each. An API that is not listed is neither served nor
/// advertised.
/// </summary>
internal static class ApiHandlers
{
    private static readonly Api[] All =
    [
        Broker(node => new ProduceHandler(
            node.Partitions,
            node.SlowBatches,
            node.Clock,
            node.Verifier,
            () => node.Admin.Config().ValidatesRecords,
            node.Traffic,
            node.Budgets.Producers
        )),
        Broker(node => new FetchHandler(
            node.Partitions,
            node.FetchSessions,
            node.BackgroundReader,
            node.Admin.Config().Network.MaxFetchBytes,
            node.IsrProposals.RequestCheck,
            new ReplicationConfig(node.Admin.Config()).IsRackAware,
            node.LeaderThrottle,
            node.Traffic,
            node.Followers,
            node.MayBeReplaced
        )),
        Controller(admin => new QuorumFetchHandler(admin.Quorum, admin.ClusterId)),
        Broker(node => new ListOffsetsHandler(node.Partitions, node.Lookups, node.Admin.Config)),
        Broker(node => new MetadataHandler(node.Admin, node.AutoTopics, node.DeletedTopics, node.LostLeaders)),
        Broker(node => new OffsetCommitHandler(node.Groups)),
        Broker(node => new OffsetFetchHandler(node.Groups)),
        Broker(node => new FindCoordinatorHandler(node.Admin.Quorum.Publisher, node.AutoTopics.Prepare)),
        Broker(node => new JoinGroupHandler(node.Groups)),
        Broker(node => new HeartbeatHandler(node.Groups)),
        Broker(node => new LeaveGroupHandler(node.Groups)),
        Broker(node => new SyncGroupHandler(node.Groups)),
        Broker(node => new DescribeGroupsHandler(node.Groups)),
        Broker(node => new ListGroupsHandler(node.Groups)),
        Both(_ => new SaslHandshakeHandler()),
        Broker(node => new ApiVersionsHandler(() => FeatureView.From(node.Admin.Quorum), node.Admin.ClusterId, node.Admin.NodeId)),
        Controller(admin => new ApiVersionsHandler(() => FeatureView.From(admin.Quorum))),
        Both(admin => new CreateTopicsHandler(admin)),
        Both(admin => new DeleteTopicsHandler(admin)),
        Broker(node => new DeleteRecordsHandler(node.Partitions)),
        Broker(node => new InitProducerIdHandler(node.ProducerIds, node.Transactions, node.Budgets.Producers.Budget)),
        Broker(node => new OffsetForLeaderEpochHandler(node.Partitions, node.MayBeReplaced)),
        Broker(node => new AddPartitionsToTxnHandler(node.Transactions)),
        Broker(node => new AddOffsetsToTxnHandler(node.Transactions, node.Admin.Config().Groups.OffsetsTopicPartitions)),
        Broker(node => new EndTxnHandler(node.Transactions)),
        Broker(node => new WriteTxnMarkersHandler(node.Partitions, node.Clock)),
        Broker(node => new TxnOffsetCommitHandler(node.Groups, node.Verifier)),
        Both(admin => new DescribeAclsHandler(admin)),
        Both(admin => new CreateAclsHandler(admin)),
        Both(admin => new DeleteAclsHandler(admin)),
        Both(admin => new DescribeConfigsHandler(admin)),
        Both(admin => new AlterConfigsHandler(admin)),
        Broker(node => new AlterReplicaLogDirsHandler(node.Replicas)),
        Broker(node => new DescribeLogDirsHandler(node.Replicas, node.Directories, node.Admin.Config().LogDirs, node.Lookups)),
        Both(_ => new SaslAuthenticateHandler()),
        new(node => new CreatePartitionsHandler(node.Admin) { ServesClients = true }, admin => new CreatePartitionsHandler(admin)),
        Both(admin => new CreateDelegationTokenHandler(admin)),
        Both(admin => new RenewDelegationTokenHandler(admin)),
        Both(admin => new ExpireDelegationTokenHandler(admin)),
        Both(admin => new DescribeDelegationTokenHandler(admin)),
        Broker(node => new DeleteGroupsHandler(node.Groups)),
        Both(admin => new ElectLeadersHandler(admin)),
        Both(admin => new IncrementalAlterConfigsHandler(admin)),
        Both(admin => new AlterPartitionReassignmentsHandler(admin)),
        Both(admin => new ListPartitionReassignmentsHandler(admin)),
        Broker(node => new OffsetDeleteHandler(node.Groups)),
        Broker(node => new DescribeClientQuotasHandler(node.Admin)),
        Both(admin => new AlterClientQuotasHandler(admin)),
        Both(admin => new DescribeUserScramCredentialsHandler(admin)),
        Both(admin => new AlterUserScramCredentialsHandler(admin)),
        Controller(admin => new VoteHandler(admin.Quorum, admin.ClusterId)),
        Controller(admin => new BeginQuorumEpochHandler(admin.Quorum, admin.ClusterId)),
        Controller(admin => new EndQuorumEpochHandler(admin.Quorum, admin.ClusterId)),
        Both(admin => new DescribeQuorumHandler(admin)),
        Controller(admin => new AlterPartitionHandler(admin)),
        Both(admin => new UpdateFeaturesHandler(admin)),
        Controller(admin => new EnvelopeHandler(admin)),
        Controller(admin => new FetchSnapshotHandler(admin.Quorum, admin.ClusterId)),
        Both(admin => new DescribeClusterHandler(admin)),
        Broker(node => new DescribeProducersHandler(node.Partitions)),
        Controller(admin => new BrokerRegistrationHandler(admin)),
        Controller(admin => new BrokerHeartbeatHandler(admin)),
        Both(admin => new UnregisterBrokerHandler(admin)),
        Broker(node => new DescribeTransactionsHandler(node.Transactions)),
        Broker(node => new ListTransactionsHandler(node.Transactions)),
        Controller(admin => new AllocateProducerIdsHandler(admin)),
        Broker(node => new ConsumerGroupHeartbeatHandler(node.Groups)),
        Broker(node => new ConsumerGroupDescribeHandler(node.Groups)),
        Controller(admin => new ControllerRegistrationHandler(admin)),
        Controller(admin => new AssignReplicasToDirsHandler(admin)),
        Broker(node => new ListConfigResourcesHandler(node.Admin)),
        Broker(node => new DescribeTopicPartitionsHandler(node.Admin)),
        Broker(node => new ShareGroupHeartbeatHandler(node.Groups)),
        Broker(node => new ShareGroupDescribeHandler(node.Groups)),
        Broker(node => new ShareFetchHandler(node.Shares, node.Partitions, node.Admin.Config().Network.MaxFetchBytes, node.Traffic)),
        Broker(node => new ShareAcknowledgeHandler(node.Shares, node.Partitions)),
        Both(admin => new AddRaftVoterHandler(admin)),
        Both(admin => new RemoveRaftVoterHandler(admin)),
        Controller(admin => new UpdateRaftVoterHandler(admin)),
        ShareState(new InitializeStateWire()),
        ShareState(new ReadStateWire()),
        ShareState(new WriteStateWire()),
        ShareState(new DeleteStateWire()),
        ShareState(new ReadSummaryWire()),
        Broker(node => new StreamsGroupHeartbeatHandler(node.Groups, new StreamsTopicCreator(node.Admin.Controller, node.Clock))),
        Broker(node => new StreamsGroupDescribeHandler(node.Groups)),
        Broker(node => new DescribeShareGroupOffsetsHandler(node.Groups, new EndOffsets(node.Partitions, node.Brokers))),
        Broker(node => new AlterShareGroupOffsetsHandler(node.Groups)),
        Broker(node => new DeleteShareGroupOffsetsHandler(node.Groups)),
        Broker(_ => new StreamsGroupTopologyDescriptionUpdateHandler()),
        Both(admin => new UnregisterControllerHandler(admin)),
        Broker(node => new DescribeStatisticsHandler(node.Statistics, node.Mirrors, node.Schemas, node.Lookups)),
        Broker(node => new AppendSchemasHandler(node.Schemas)),
    ];

    /// <summary>Registers the handlers of the broker listeners. Must run before the first connection is accepted.</summary>
    public static void Register(HandlerTable table, BrokerHandlerDependencies node) => Fill(table, api => api.OnBroker?.Invoke(node));

    /// <summary>Registers the handlers of the controller listeners. Must run before the first connection is accepted.</summary>
    public static void Register(HandlerTable table, AdminContext admin) => Fill(table, api => api.OnController?.Invoke(admin));

    private static void Fill(HandlerTable table, Func<Api, IRequestHandler?> create)
    {
        foreach (var api in All)
        {
            if (create(api) is { } handler)
            {
                table.Add(handler);
            }
        }
    }

    private static Api Broker(Func<BrokerHandlerDependencies, IRequestHandler> create) => new(create, null);

    private static Api ShareState<TRequest, TResponse>(ShareStateWire<TRequest, TResponse> wire)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        Broker(node => new ShareStateHandler<TRequest, TResponse>(wire, node.ShareCoordinators));

    private static Api Controller(Func<AdminContext, IRequestHandler> create) => new(null, create);

    private static Api Both(Func<AdminContext, IRequestHandler> create) => new(node => create(node.Admin), create);

    /// <summary>The handler factories of one API, for each kind of listener that serves it. Immutable.</summary>
    private sealed record Api(
        Func<BrokerHandlerDependencies, IRequestHandler>? OnBroker,
        Func<AdminContext, IRequestHandler>? OnController
    );
}
