using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Partitions;

using PartitionProposal = AlterPartitionRequest.PartitionData;
using PartitionResponse = AlterPartitionResponse.PartitionData;

/// <summary>
/// Decides AlterPartition, with which a leader changes the ISR. Each partition succeeds or fails independently. Stateless.
/// </summary>
public static class IsrChanges
{
    private const sbyte Recovered = 0,
        Recovering = 1;

    /// <summary>Validates and applies the proposed ISRs. The response contains the resulting partition states.</summary>
    public static AlterPartitionResponse Decide(
        ControllerStateMachine stateMachine,
        AlterPartitionRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var image = stateMachine.Image;
        var election = new LeaderElection(stateMachine.Image, stateMachine.Settings);
        if (image.Brokers.Find(request.BrokerId) is not { } broker || broker.Epoch != request.BrokerEpoch)
        {
            return new AlterPartitionResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };
        }

        return new AlterPartitionResponse
        {
            Topics = request.Topics.ConvertAll(topic => new AlterPartitionResponse.TopicData
            {
                TopicId = topic.TopicId,
                Partitions = topic.Partitions.ConvertAll(proposal =>
                    Alter(image, election, stateMachine.Demotions, image.Topics.Find(topic.TopicId), broker.Id, proposal, decision)
                ),
            }),
        };
    }

    private static PartitionResponse Alter(
        MetadataImage image,
        LeaderElection election,
        Demotions demotions,
        TopicImage? topic,
        int brokerId,
        PartitionProposal proposal,
        Decision<MetadataRecord> decision
    )
    {
        var error =
            topic is null ? ErrorCode.UnknownTopicId
            : topic.Find(proposal.PartitionIndex) is not { } found ? ErrorCode.UnknownTopicOrPartition
            : Check(image, election, found, brokerId, proposal);
        if (error != ErrorCode.None)
        {
            return new PartitionResponse { PartitionIndex = proposal.PartitionIndex, ErrorCode = error };
        }

        var isr = GetMembers(proposal).Select(member => member.BrokerId).ToImmutableArray();
        var before = topic!.Partitions[proposal.PartitionIndex];

        // Other joining replicas do not count, because a rejection would keep them out too.
        if (
            isr.Except(before.Isr)
                .Any(id => demotions.IsSpare(image, election, topic, proposal.PartitionIndex, [.. isr.Intersect(before.Isr)], id))
        )
        {
            return new PartitionResponse { PartitionIndex = proposal.PartitionIndex, ErrorCode = ErrorCode.IneligibleReplica };
        }

        var isRecovering = proposal.LeaderRecoveryState == Recovering;
        var partition = election.ApplyIsr(topic, proposal.PartitionIndex, isr, isRecovering, demotions, decision);
        if (partition.Leader != brokerId)
        {
            // The ISR change completed a reassignment that removed this leader.
            return new PartitionResponse { PartitionIndex = proposal.PartitionIndex, ErrorCode = ErrorCode.NewLeaderElected };
        }

        return new PartitionResponse
        {
            PartitionIndex = proposal.PartitionIndex,
            LeaderId = partition.Leader,
            LeaderEpoch = partition.LeaderEpoch,
            Isr = [.. partition.Isr],
            LeaderRecoveryState = partition.IsRecovering ? Recovering : Recovered,
            PartitionEpoch = partition.PartitionEpoch,
        };
    }

    private static ErrorCode Check(
        MetadataImage image,
        LeaderElection election,
        PartitionImage partition,
        int brokerId,
        PartitionProposal proposal
    )
    {
        if (proposal.LeaderEpoch > partition.LeaderEpoch || proposal.PartitionEpoch > partition.PartitionEpoch)
        {
            return ErrorCode.NotController; // The leader has newer metadata than this controller.
        }

        if (proposal.LeaderEpoch < partition.LeaderEpoch)
        {
            return ErrorCode.FencedLeaderEpoch;
        }

        if (brokerId != partition.Leader)
        {
            return ErrorCode.InvalidRequest;
        }

        if (proposal.PartitionEpoch < partition.PartitionEpoch)
        {
            return ErrorCode.InvalidUpdateVersion;
        }

        // Kafka does not check replica directories here, so it can end up with a failed replica as the last ISR member.
        var members = GetMembers(proposal);
        return !IsValidIsr(partition, members) || !IsValidRecoveryState(partition, members.Count, proposal.LeaderRecoveryState)
                ? ErrorCode.InvalidRequest
            : members.TrueForAll(member => election.CanLead(partition, member.BrokerId) && HasCurrentBrokerEpoch(image, member))
                ? ErrorCode.None
            : ErrorCode.IneligibleReplica;
    }

    // Version 2 carries broker IDs without epochs.
    private static List<AlterPartitionRequest.BrokerState> GetMembers(PartitionProposal proposal) =>
        proposal.NewIsr.Count == 0
            ? proposal.NewIsrWithEpochs
            : proposal.NewIsr.ConvertAll(id => new AlterPartitionRequest.BrokerState { BrokerId = id });

    private static bool IsValidIsr(PartitionImage partition, List<AlterPartitionRequest.BrokerState> members)
    {
        var ids = members.Select(member => member.BrokerId).ToHashSet();
        return ids.Count == members.Count && ids.Contains(partition.Leader) && ids.IsSubsetOf(partition.Replicas);
    }

    // A recovering leader must be the only ISR member, and a recovered partition cannot return to recovering.
    private static bool IsValidRecoveryState(PartitionImage partition, int members, sbyte state) =>
        state == Recovered || (state == Recovering && members == 1 && partition.IsRecovering);

    // Whether the broker is still the incarnation that the leader saw catch up.
    private static bool HasCurrentBrokerEpoch(MetadataImage image, AlterPartitionRequest.BrokerState member) =>
        member.BrokerEpoch == -1 || member.BrokerEpoch == image.Brokers.Find(member.BrokerId)!.Epoch;
}
