using System.Diagnostics;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller;

/// <summary>Dispatches the APIs that only the active controller serves, for local and remote callers alike. Stateless.</summary>
public static class ControllerApis
{
    /// <summary>Whether clients call this API through a broker, which forwards it in an Envelope request.</summary>
    public static bool IsForwardable(ApiKey api) =>
        api
            is ApiKey.CreateTopics
                or ApiKey.DeleteTopics
                or ApiKey.CreatePartitions
                or ApiKey.AlterConfigs
                or ApiKey.ElectLeaders
                or ApiKey.IncrementalAlterConfigs
                or ApiKey.AlterPartitionReassignments
                or ApiKey.ListPartitionReassignments
                or ApiKey.UpdateFeatures
                or ApiKey.UnregisterBroker
                or ApiKey.UnregisterController
                or ApiKey.AddRaftVoter
                or ApiKey.RemoveRaftVoter
                or ApiKey.DescribeQuorum
                or ApiKey.AlterClientQuotas
                or ApiKey.CreateAcls
                or ApiKey.DeleteAcls
                or ApiKey.AlterUserScramCredentials
                or ApiKey.CreateDelegationToken
                or ApiKey.RenewDelegationToken
                or ApiKey.ExpireDelegationToken;

    /// <summary>
    /// Decides a request. The response is valid once the decision's records are committed. <paramref name="caller"/> is null for a request
    /// from a cluster node.
    /// </summary>
    public static IMessage Decide(
        ControllerStateMachine stateMachine,
        IMessage request,
        short version,
        Caller? caller,
        Decision<MetadataRecord> decision
    )
    {
        if (caller is null || !ControllerMutationQuota.AppliesTo(request))
        {
            return Dispatch(stateMachine, request, version, caller, decision);
        }

        var account = stateMachine.Settings.GetPartitionAccount(caller.Principal.Name, caller.ClientId, stateMachine.NowUs);
        stateMachine.PartitionQuota = ControllerMutationQuota.Create(account, request, version, stateMachine.NowUs);
        try
        {
            var response = Dispatch(stateMachine, request, version, caller, decision);
            stateMachine.PartitionQuota.SetThrottleTime(response);
            return response;
        }
        finally
        {
            stateMachine.PartitionQuota = ControllerMutationQuota.None;
        }
    }

    private static IMessage Dispatch(
        ControllerStateMachine stateMachine,
        IMessage request,
        short version,
        Caller? caller,
        Decision<MetadataRecord> decision
    ) =>
        request switch
        {
            CreateTopicsRequest typed => TopicCreation.Decide(stateMachine, typed, decision),
            DeleteTopicsRequest typed => TopicDeletion.Decide(stateMachine, typed, version, decision),
            CreatePartitionsRequest typed => PartitionCreation.Decide(stateMachine, typed, decision),
            AlterConfigsRequest typed => ConfigChanges.Decide(stateMachine, typed, decision),
            IncrementalAlterConfigsRequest typed => ConfigChanges.Decide(stateMachine, typed, decision),
            ElectLeadersRequest typed => ManualElections.Decide(stateMachine, typed, decision),
            AlterPartitionReassignmentsRequest typed => PartitionReassignments.Decide(stateMachine, typed, decision),
            ListPartitionReassignmentsRequest typed => PartitionReassignments.List(stateMachine, typed),
            CreateAclsRequest typed => AclChanges.Decide(stateMachine, typed, decision),
            DeleteAclsRequest typed => AclChanges.Decide(stateMachine, typed, decision),
            AlterClientQuotasRequest typed => QuotaChanges.Decide(stateMachine, typed, decision),
            AlterUserScramCredentialsRequest typed => ScramChanges.Decide(stateMachine, typed, decision),
            CreateDelegationTokenRequest typed => TokenChanges.Decide(stateMachine, typed, GetPrincipal(caller), decision),
            RenewDelegationTokenRequest typed => TokenChanges.Decide(stateMachine, typed, GetPrincipal(caller), decision),
            ExpireDelegationTokenRequest typed => TokenChanges.Decide(stateMachine, typed, GetPrincipal(caller), decision),
            UpdateFeaturesRequest typed => FeatureUpdates.Decide(stateMachine, typed, version, decision),
            BrokerRegistrationRequest typed => BrokerRegistrations.Register(stateMachine, typed, decision),
            BrokerHeartbeatRequest typed => BrokerHeartbeats.Decide(stateMachine, typed, decision),
            UnregisterBrokerRequest typed => BrokerRegistrations.Unregister(stateMachine, typed, decision),
            ControllerRegistrationRequest typed => ControllerRegistrations.Register(stateMachine, typed, decision),
            UnregisterControllerRequest typed => ControllerRegistrations.Unregister(stateMachine, typed, decision),
            AllocateProducerIdsRequest typed => ProducerIdBlocks.Decide(stateMachine, typed, decision),
            AlterPartitionRequest typed => IsrChanges.Decide(stateMachine, typed, decision),
            AssignReplicasToDirsRequest typed => BrokerDirectories.Assign(stateMachine, typed, decision),
            _ => throw new UnreachableException($"the controller does not handle {request.Schema.Name}"),
        };

    private static Principal GetPrincipal(Caller? caller) => caller?.Principal ?? Principal.Anonymous;
}
