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
    public static bool IsForwardable(ApiKey api) => api is ApiKey.CreateTopics or ApiKey.DeleteTopics or ApiKey.CreatePartitions
        or ApiKey.AlterConfigs or ApiKey.ElectLeaders or ApiKey.IncrementalAlterConfigs or ApiKey.AlterPartitionReassignments
        or ApiKey.ListPartitionReassignments or ApiKey.UpdateFeatures or ApiKey.UnregisterBroker or ApiKey.UnregisterController
        or ApiKey.AddRaftVoter or ApiKey.RemoveRaftVoter or ApiKey.DescribeQuorum
        or ApiKey.AlterClientQuotas or ApiKey.CreateAcls or ApiKey.DeleteAcls
        or ApiKey.AlterUserScramCredentials or ApiKey.CreateDelegationToken or ApiKey.RenewDelegationToken or ApiKey.ExpireDelegationToken;

    /// <summary>
    /// Decides a request. The response is valid once the decision's records are committed. <paramref name="caller"/> is null for a request
    /// from a cluster node.
    /// </summary>
    public static IMessage Decide(
        ControllerStateMachine machine, IMessage request, short version, Caller? caller, Decision<MetadataRecord> decision)
    {
        if (caller is null || !ControllerMutationQuota.AppliesTo(request))
        {
            return Dispatch(machine, request, version, caller, decision);
        }

        var account = machine.Settings.GetPartitionAccount(caller.Principal.Name, caller.ClientId, machine.NowUs);
        machine.PartitionQuota = ControllerMutationQuota.Create(account, request, version, machine.NowUs);
        try
        {
            var response = Dispatch(machine, request, version, caller, decision);
            machine.PartitionQuota.SetThrottleTime(response);
            return response;
        }
        finally
        {
            machine.PartitionQuota = ControllerMutationQuota.None;
        }
    }

    private static IMessage Dispatch(
        ControllerStateMachine machine, IMessage request, short version, Caller? caller, Decision<MetadataRecord> decision) => request switch
        {
            CreateTopicsRequest typed => TopicCreation.Decide(machine, typed, decision),
            DeleteTopicsRequest typed => TopicDeletion.Decide(machine, typed, version, decision),
            CreatePartitionsRequest typed => PartitionCreation.Decide(machine, typed, decision),
            AlterConfigsRequest typed => ConfigChanges.Decide(machine, typed, decision),
            IncrementalAlterConfigsRequest typed => ConfigChanges.Decide(machine, typed, decision),
            ElectLeadersRequest typed => ManualElections.Decide(machine, typed, decision),
            AlterPartitionReassignmentsRequest typed => PartitionReassignments.Decide(machine, typed, decision),
            ListPartitionReassignmentsRequest typed => PartitionReassignments.List(machine, typed),
            CreateAclsRequest typed => AclChanges.Decide(machine, typed, decision),
            DeleteAclsRequest typed => AclChanges.Decide(machine, typed, decision),
            AlterClientQuotasRequest typed => QuotaChanges.Decide(machine, typed, decision),
            AlterUserScramCredentialsRequest typed => ScramChanges.Decide(machine, typed, decision),
            CreateDelegationTokenRequest typed => TokenChanges.Decide(machine, typed, GetPrincipal(caller), decision),
            RenewDelegationTokenRequest typed => TokenChanges.Decide(machine, typed, GetPrincipal(caller), decision),
            ExpireDelegationTokenRequest typed => TokenChanges.Decide(machine, typed, GetPrincipal(caller), decision),
            UpdateFeaturesRequest typed => FeatureUpdates.Decide(machine, typed, version, decision),
            BrokerRegistrationRequest typed => BrokerRegistrations.Register(machine, typed, decision),
            BrokerHeartbeatRequest typed => BrokerHeartbeats.Decide(machine, typed, decision),
            UnregisterBrokerRequest typed => BrokerRegistrations.Unregister(machine, typed, decision),
            ControllerRegistrationRequest typed => ControllerRegistrations.Register(machine, typed, decision),
            UnregisterControllerRequest typed => ControllerRegistrations.Unregister(machine, typed, decision),
            AllocateProducerIdsRequest typed => ProducerIdBlocks.Decide(machine, typed, decision),
            AlterPartitionRequest typed => IsrChanges.Decide(machine, typed, decision),
            AssignReplicasToDirsRequest typed => BrokerDirectories.Assign(machine, typed, decision),
            _ => throw new UnreachableException($"the controller does not handle {request.Schema.Name}"),
        };

    private static Principal GetPrincipal(Caller? caller) => caller?.Principal ?? Principal.Anonymous;
}
