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

/// <summary>
/// The APIs that only the active controller answers, each with what decides it. Whoever asks sends a message, from the same process or
/// from another one. Stateless.
/// </summary>
public static class ControllerApis
{
    /// <summary>True for what clients ask for, and brokers send on in an envelope.</summary>
    public static bool AreForClients(ApiKey api) => api is ApiKey.CreateTopics or ApiKey.DeleteTopics or ApiKey.CreatePartitions
        or ApiKey.AlterConfigs or ApiKey.ElectLeaders or ApiKey.IncrementalAlterConfigs or ApiKey.AlterPartitionReassignments
        or ApiKey.ListPartitionReassignments or ApiKey.UpdateFeatures or ApiKey.UnregisterBroker or ApiKey.UnregisterController
        or ApiKey.AddRaftVoter or ApiKey.RemoveRaftVoter or ApiKey.DescribeQuorum
        or ApiKey.AlterClientQuotas or ApiKey.CreateAcls or ApiKey.DeleteAcls
        or ApiKey.AlterUserScramCredentials or ApiKey.CreateDelegationToken or ApiKey.RenewDelegationToken or ApiKey.ExpireDelegationToken;

    /// <summary>Decides a request: its records go into the decision, and the response is valid once they are committed.</summary>
    /// <param name="machine">The controller.</param>
    /// <param name="request">A request of one of these APIs.</param>
    /// <param name="version">The version in which it was asked.</param>
    /// <param name="caller">Who asks for it; null for a node of the cluster.</param>
    /// <param name="decision">Takes the records.</param>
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
            _ => throw new UnreachableException($"the controller is asked by {request.Schema.Name}"),
        };

    private static Principal WhoOf(Caller? caller) => caller?.Principal ?? Principal.Anonymous;
}
