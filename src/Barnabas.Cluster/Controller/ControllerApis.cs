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
    public static bool AreForClients(ApiKey api) => api is ApiKey.CreateTopics or ApiKey.DeleteTopics or ApiKey.CreatePartitions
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
        ControllerMachine machine, IMessage request, short version, Caller? caller, Decision<MetadataRecord> decision)
    {
        if (caller is null || !PartitionQuota.IsFor(request))
        {
            return DecideFreely(machine, request, version, caller, decision);
        }

        var account = machine.Settings.PartitionAccountOf(caller.Principal.Name, caller.ClientId, machine.NowUs);
        machine.PartitionQuota = PartitionQuota.Of(account, request, version, machine.NowUs);
        try
        {
            var response = DecideFreely(machine, request, version, caller, decision);
            machine.PartitionQuota.Tell(response);
            return response;
        }
        finally
        {
            machine.PartitionQuota = PartitionQuota.None;
        }
    }

    private static IMessage DecideFreely(
        ControllerMachine machine, IMessage request, short version, Caller? caller, Decision<MetadataRecord> decision) => request switch
        {
            CreateTopicsRequest asked => TopicCreation.Decide(machine, asked, decision),
            DeleteTopicsRequest asked => TopicDeletion.Decide(machine, asked, version, decision),
            CreatePartitionsRequest asked => PartitionCreation.Decide(machine, asked, decision),
            AlterConfigsRequest asked => ConfigChanges.Decide(machine, asked, decision),
            IncrementalAlterConfigsRequest asked => ConfigChanges.Decide(machine, asked, decision),
            ElectLeadersRequest asked => ManualElections.Decide(machine, asked, decision),
            AlterPartitionReassignmentsRequest asked => PartitionReassignments.Decide(machine, asked, decision),
            ListPartitionReassignmentsRequest asked => PartitionReassignments.List(machine, asked),
            CreateAclsRequest asked => AccessRuleChanges.Decide(machine, asked, decision),
            DeleteAclsRequest asked => AccessRuleChanges.Decide(machine, asked, decision),
            AlterClientQuotasRequest asked => QuotaChanges.Decide(machine, asked, decision),
            AlterUserScramCredentialsRequest asked => ScramChanges.Decide(machine, asked, decision),
            CreateDelegationTokenRequest asked => TokenChanges.Decide(machine, asked, WhoOf(caller), decision),
            RenewDelegationTokenRequest asked => TokenChanges.Decide(machine, asked, WhoOf(caller), decision),
            ExpireDelegationTokenRequest asked => TokenChanges.Decide(machine, asked, WhoOf(caller), decision),
            UpdateFeaturesRequest asked => FeatureUpdates.Decide(machine, asked, version, decision),
            BrokerRegistrationRequest asked => BrokerRegistrations.Register(machine, asked, decision),
            BrokerHeartbeatRequest asked => BrokerHeartbeats.Decide(machine, asked, decision),
            UnregisterBrokerRequest asked => BrokerRegistrations.Unregister(machine, asked, decision),
            ControllerRegistrationRequest asked => ControllerRegistrations.Register(machine, asked, decision),
            UnregisterControllerRequest asked => ControllerRegistrations.Unregister(machine, asked, decision),
            AllocateProducerIdsRequest asked => ProducerIdBlocks.Decide(machine, asked, decision),
            AlterPartitionRequest asked => InSyncChanges.Decide(machine, asked, decision),
            AssignReplicasToDirsRequest asked => BrokerDirectories.Assign(machine, asked, decision),
            _ => throw new UnreachableException($"the controller does not handle {request.Schema.Name}"),
        };

    private static Principal WhoOf(Caller? caller) => caller?.Principal ?? Principal.Anonymous;
}
