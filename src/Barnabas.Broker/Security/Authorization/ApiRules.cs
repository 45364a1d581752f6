using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// The authorization requirements of every API, as in Kafka. The handler table does not accept an API without an entry here. Stateless.
/// </summary>
internal static class ApiRules
{
    private const AccessOperation Alter = AccessOperation.Alter, Describe = AccessOperation.Describe, NodeAction = AccessOperation.ClusterAction;

    private static readonly ApiRule?[] All = Arrange(new()
    {
        // These APIs need no permission.
        [ApiKey.ApiVersions] = ApiRule.Free,
        [ApiKey.SaslHandshake] = ApiRule.Free,
        [ApiKey.SaslAuthenticate] = ApiRule.Free,
        [ApiKey.GetTelemetrySubscriptions] = ApiRule.Free,
        [ApiKey.PushTelemetry] = ApiRule.Free,

        // ProduceHandler and FetchHandler authorize their requests themselves, because they do not decode them into objects. The Fetch
        // entry applies to the metadata log on the controller listener.
        [ApiKey.Produce] = ApiRule.Free,
        [ApiKey.Fetch] = Nodes<FetchRequest>(error => new FetchResponse { ErrorCode = error }),

        [ApiKey.Metadata] = ApiRule.Of<MetadataRequest>(TopicRules.Metadata),
        [ApiKey.DescribeTopicPartitions] = ApiRule.Of<DescribeTopicPartitionsRequest>(TopicRules.DescribePartitions),
        [ApiKey.ListOffsets] = ApiRule.Of<ListOffsetsRequest>(TopicRules.ListOffsets),
        [ApiKey.OffsetForLeaderEpoch] = ApiRule.Of<OffsetForLeaderEpochRequest>(TopicRules.OffsetForLeaderEpoch),
        [ApiKey.DeleteRecords] = ApiRule.Of<DeleteRecordsRequest>(TopicRules.DeleteRecords),
        [ApiKey.DescribeProducers] = ApiRule.Of<DescribeProducersRequest>(TopicRules.DescribeProducers),
        [ApiKey.CreateTopics] = ApiRule.OfController<CreateTopicsRequest>(TopicChangeRules.Create),
        [ApiKey.DeleteTopics] = ApiRule.OfController<DeleteTopicsRequest>(TopicChangeRules.Delete),
        [ApiKey.CreatePartitions] = ApiRule.OfController<CreatePartitionsRequest>(TopicChangeRules.CreatePartitions),

        [ApiKey.FindCoordinator] = ApiRule.Of<FindCoordinatorRequest>(GroupRules.FindCoordinator),
        [ApiKey.JoinGroup] = Group<JoinGroupRequest>(asked => asked.GroupId, error => new JoinGroupResponse { ErrorCode = error, ProtocolName = "" }),
        [ApiKey.SyncGroup] = Group<SyncGroupRequest>(asked => asked.GroupId, error => new SyncGroupResponse { ErrorCode = error }),
        [ApiKey.Heartbeat] = Group<HeartbeatRequest>(asked => asked.GroupId, error => new HeartbeatResponse { ErrorCode = error }),
        [ApiKey.LeaveGroup] = Group<LeaveGroupRequest>(asked => asked.GroupId, error => new LeaveGroupResponse { ErrorCode = error }),
        [ApiKey.OffsetCommit] = ApiRule.Of<OffsetCommitRequest>(GroupOffsetRules.Commit),
        [ApiKey.OffsetFetch] = ApiRule.Of<OffsetFetchRequest>(GroupOffsetRules.Fetch),
        [ApiKey.OffsetDelete] = ApiRule.Of<OffsetDeleteRequest>(GroupOffsetRules.Delete),
        [ApiKey.DescribeGroups] = ApiRule.Of<DescribeGroupsRequest>(GroupRules.Describe),
        [ApiKey.ListGroups] = ApiRule.Of<ListGroupsRequest>(GroupRules.List),
        [ApiKey.DeleteGroups] = ApiRule.Of<DeleteGroupsRequest>(GroupRules.Delete),
        [ApiKey.ConsumerGroupHeartbeat] = ApiRule.Of<ConsumerGroupHeartbeatRequest>(GroupRules.Heartbeat),
        [ApiKey.ConsumerGroupDescribe] = ApiRule.Of<ConsumerGroupDescribeRequest>(GroupRules.Describe),

        [ApiKey.InitProducerId] = ApiRule.Of<InitProducerIdRequest>(TransactionRules.InitProducerId),
        [ApiKey.AddPartitionsToTxn] = ApiRule.Of<AddPartitionsToTxnRequest>(TransactionRules.AddPartitions),
        [ApiKey.AddOffsetsToTxn] = ApiRule.Of<AddOffsetsToTxnRequest>(TransactionRules.AddOffsets),
        [ApiKey.EndTxn] = ApiRule.Of<EndTxnRequest>(TransactionRules.End),
        [ApiKey.TxnOffsetCommit] = ApiRule.Of<TxnOffsetCommitRequest>(TransactionRules.CommitOffsets),
        [ApiKey.WriteTxnMarkers] = ApiRule.Of<WriteTxnMarkersRequest>(TransactionRules.WriteMarkers),
        [ApiKey.DescribeTransactions] = ApiRule.Of<DescribeTransactionsRequest>(TransactionRules.Describe),
        [ApiKey.ListTransactions] = ApiRule.Of<ListTransactionsRequest>(TransactionRules.List),

        [ApiKey.DescribeConfigs] = ApiRule.Of<DescribeConfigsRequest>(ConfigRights.Describe),
        [ApiKey.AlterConfigs] = ApiRule.OfController<AlterConfigsRequest>(ConfigRights.Alter),
        [ApiKey.IncrementalAlterConfigs] = ApiRule.OfController<IncrementalAlterConfigsRequest>(ConfigRights.Alter),
        [ApiKey.ListConfigResources] = Cluster<ListConfigResourcesRequest>(
            AccessOperation.DescribeConfigs, (_, error) => new ListConfigResourcesResponse { ErrorCode = error }),
        [ApiKey.DescribeClientQuotas] = Cluster<DescribeClientQuotasRequest>(AccessOperation.DescribeConfigs, (_, error) => new DescribeClientQuotasResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error), Entries = null,
        }),
        [ApiKey.AlterClientQuotas] = ClusterChange<AlterClientQuotasRequest>(
            AccessOperation.AlterConfigs, (asked, error) => QuotaChanges.Refused(asked, error, Denials.TextOf(error))),

        [ApiKey.DescribeAcls] = Cluster<DescribeAclsRequest>(Describe, (_, error) => new DescribeAclsResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error),
        }),
        [ApiKey.CreateAcls] = ClusterChange<CreateAclsRequest>(
            Alter, (asked, error) => AccessRuleChanges.Refused(asked, error, Denials.TextOf(error))),
        [ApiKey.DeleteAcls] = ClusterChange<DeleteAclsRequest>(
            Alter, (asked, error) => AccessRuleChanges.Refused(asked, error, Denials.TextOf(error))),
        [ApiKey.DescribeUserScramCredentials] = Cluster<DescribeUserScramCredentialsRequest>(Describe, (asked, error) => new DescribeUserScramCredentialsResponse
        {
            ErrorCode = error,
            ErrorMessage = Denials.TextOf(error),
            Results = (asked.Users ?? []).ConvertAll(_ => new DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult { ErrorCode = error }),
        }),
        [ApiKey.AlterUserScramCredentials] = ClusterChange<AlterUserScramCredentialsRequest>(
            Alter, (asked, error) => ScramChanges.Refused(asked, error, Denials.TextOf(error))),

        // The token itself determines which principals may renew and expire it.
        [ApiKey.CreateDelegationToken] = ApiRule.Of<CreateDelegationTokenRequest>(TokenRules.Create),
        [ApiKey.RenewDelegationToken] = ApiRule.Free,
        [ApiKey.ExpireDelegationToken] = ApiRule.Free,
        [ApiKey.DescribeDelegationToken] = ApiRule.Of<DescribeDelegationTokenRequest>(TokenRules.Describe),

        [ApiKey.DescribeCluster] = ApiRule.Of<DescribeClusterRequest>(ClusterRules.Describe),
        [ApiKey.AlterReplicaLogDirs] = Cluster<AlterReplicaLogDirsRequest>(Alter, ClusterRules.NoMoves),
        [ApiKey.DescribeLogDirs] = Cluster<DescribeLogDirsRequest>(Describe, (_, error) => new DescribeLogDirsResponse { ErrorCode = error }),
        [ApiKey.ElectLeaders] = ClusterChange<ElectLeadersRequest>(Alter, ClusterRules.NoElections),
        [ApiKey.AlterPartitionReassignments] = ClusterChange<AlterPartitionReassignmentsRequest>(Alter, ClusterRules.NoReassignments),
        [ApiKey.ListPartitionReassignments] = ClusterChange<ListPartitionReassignmentsRequest>(Describe, (_, error) => new ListPartitionReassignmentsResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error),
        }),
        [ApiKey.DescribeQuorum] = ClusterChange<DescribeQuorumRequest>(Describe, (_, error) => new DescribeQuorumResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error),
        }),
        [ApiKey.UpdateFeatures] = ClusterChange<UpdateFeaturesRequest>(Alter, (_, error) => new UpdateFeaturesResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error),
        }),
        [ApiKey.UnregisterBroker] = ClusterChange<UnregisterBrokerRequest>(Alter, (_, error) => new UnregisterBrokerResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error),
        }),
        [ApiKey.UnregisterController] = ClusterChange<UnregisterControllerRequest>(Alter, (_, error) => new UnregisterControllerResponse { ErrorCode = error }),
        [ApiKey.AddRaftVoter] = ClusterChange<AddRaftVoterRequest>(Alter, (_, error) => new AddRaftVoterResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error),
        }),
        [ApiKey.RemoveRaftVoter] = ClusterChange<RemoveRaftVoterRequest>(Alter, (_, error) => new RemoveRaftVoterResponse
        {
            ErrorCode = error, ErrorMessage = Denials.TextOf(error),
        }),

        // These APIs are used only between nodes.
        [ApiKey.UpdateRaftVoter] = Nodes<UpdateRaftVoterRequest>(error => new UpdateRaftVoterResponse { ErrorCode = error }),
        [ApiKey.Vote] = Nodes<VoteRequest>(error => new VoteResponse { ErrorCode = error }),
        [ApiKey.BeginQuorumEpoch] = Nodes<BeginQuorumEpochRequest>(error => new BeginQuorumEpochResponse { ErrorCode = error }),
        [ApiKey.EndQuorumEpoch] = Nodes<EndQuorumEpochRequest>(error => new EndQuorumEpochResponse { ErrorCode = error }),
        [ApiKey.FetchSnapshot] = Nodes<FetchSnapshotRequest>(error => new FetchSnapshotResponse { ErrorCode = error }),
        [ApiKey.Envelope] = Nodes<EnvelopeRequest>(error => new EnvelopeResponse { ErrorCode = error }),
        [ApiKey.AlterPartition] = Nodes<AlterPartitionRequest>(error => new AlterPartitionResponse { ErrorCode = error }),
        [ApiKey.BrokerRegistration] = Nodes<BrokerRegistrationRequest>(error => new BrokerRegistrationResponse { ErrorCode = error }),
        [ApiKey.BrokerHeartbeat] = Nodes<BrokerHeartbeatRequest>(error => new BrokerHeartbeatResponse { ErrorCode = error }),
        [ApiKey.ControllerRegistration] = Nodes<ControllerRegistrationRequest>(error => new ControllerRegistrationResponse { ErrorCode = error }),
        [ApiKey.AllocateProducerIds] = Nodes<AllocateProducerIdsRequest>(error => new AllocateProducerIdsResponse { ErrorCode = error }),
        [ApiKey.AssignReplicasToDirs] = Nodes<AssignReplicasToDirsRequest>(error => new AssignReplicasToDirsResponse { ErrorCode = error }),
    });

    /// <summary>Returns the rule for an API, which must have one.</summary>
    public static ApiRule Of(ApiKey api)
    {
        var rule = Find(api);
        Check.That(rule is not null);
        return rule;
    }

    /// <summary>Returns the rule for an API, or null.</summary>
    public static ApiRule? Find(ApiKey api) => (uint)api < (uint)All.Length ? All[(int)api] : null;

    private static ApiRule?[] Arrange(Dictionary<ApiKey, ApiRule> rules)
    {
        var all = new ApiRule?[ApiTable.KeyCount];
        foreach (var (api, rule) in rules)
        {
            all[(int)api] = rule;
        }

        return all;
    }

    private static ApiRule Cluster<TRequest>(AccessOperation operation, Func<TRequest, ErrorCode, IMessage> refused)
        where TRequest : IMessage => ApiRule.Of<TRequest>((who, asked) => JudgeCluster(who, operation, asked, refused));

    private static ApiRule ClusterChange<TRequest>(AccessOperation operation, Func<TRequest, ErrorCode, IMessage> refused)
        where TRequest : IMessage => ApiRule.OfController<TRequest>((who, asked) => JudgeCluster(who, operation, asked, refused));

    private static ApiRule Nodes<TRequest>(Func<ErrorCode, IMessage> refused)
        where TRequest : IMessage => Cluster<TRequest>(NodeAction, (_, error) => refused(error));

    private static Admission JudgeCluster<TRequest>(
        Permissions who, AccessOperation operation, TRequest asked, Func<TRequest, ErrorCode, IMessage> refused) =>
        who.May(operation) ? Admission.Whole : Admission.Refused(refused(asked, ErrorCode.ClusterAuthorizationFailed));

    private static ApiRule Group<TRequest>(Func<TRequest, string> groupOf, Func<ErrorCode, IMessage> refused)
        where TRequest : IMessage => ApiRule.Of<TRequest>((who, asked) => who.May(AccessOperation.Read, ResourceKind.Group, groupOf(asked))
            ? Admission.Whole : Admission.Refused(refused(ErrorCode.GroupAuthorizationFailed)));
}
