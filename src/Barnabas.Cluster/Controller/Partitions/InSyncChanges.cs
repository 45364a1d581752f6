using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Partitions;

using PartitionAnswer = AlterPartitionResponse.PartitionData;
using PartitionWish = AlterPartitionRequest.PartitionData;

/// <summary>Decides AlterPartition: a leader says which replicas are in sync with it. Stateless; each partition stands or falls by itself.</summary>
public static class InSyncChanges
{
    private const sbyte Recovered = 0, Recovering = 1;

    /// <summary>Takes in what the leader says, or says why not; the answer has the partition as it is then.</summary>
    public static AlterPartitionResponse Decide(
        ControllerMachine machine, AlterPartitionRequest request, Decision<MetadataRecord> decision)
    {
        var (image, election) = (machine.Image, new LeaderElection(machine.Image, machine.Settings));
        if (image.Brokers.Find(request.BrokerId) is not { } broker || broker.Epoch != request.BrokerEpoch)
        {
            return new AlterPartitionResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };
        }

        return new AlterPartitionResponse
        {
            Topics = request.Topics.ConvertAll(topic => new AlterPartitionResponse.TopicData
            {
                TopicId = topic.TopicId,
                Partitions = topic.Partitions.ConvertAll(asked => Alter(image, election, image.Topics.Find(topic.TopicId), broker.Id, asked, decision)),
            }),
        };
    }

    private static PartitionAnswer Alter(
        MetadataImage image, LeaderElection election, TopicImage? topic, int brokerId, PartitionWish asked, Decision<MetadataRecord> decision)
    {
        var refusal = topic is null ? ErrorCode.UnknownTopicId
            : topic.Find(asked.PartitionIndex) is not { } found ? ErrorCode.UnknownTopicOrPartition
            : Check(image, election, found, brokerId, asked);
        if (refusal != ErrorCode.None)
        {
            return new PartitionAnswer { PartitionIndex = asked.PartitionIndex, ErrorCode = refusal };
        }

        var isr = Members(asked).Select(member => member.BrokerId).ToImmutableArray();
        var partition = election.TakeIsr(topic!, asked.PartitionIndex, isr, asked.LeaderRecoveryState == Recovering, decision);
        if (partition.Leader != brokerId)
        {
            // All that it waited for is in sync, and it has gone itself with the replicas that are not needed any more.
            return new PartitionAnswer { PartitionIndex = asked.PartitionIndex, ErrorCode = ErrorCode.NewLeaderElected };
        }

        return new PartitionAnswer
        {
            PartitionIndex = asked.PartitionIndex,
            LeaderId = partition.Leader,
            LeaderEpoch = partition.LeaderEpoch,
            Isr = [.. partition.Isr],
            LeaderRecoveryState = partition.IsRecovering ? Recovering : Recovered,
            PartitionEpoch = partition.PartitionEpoch,
        };
    }

    private static ErrorCode Check(MetadataImage image, LeaderElection election, PartitionImage partition, int brokerId, PartitionWish asked)
    {
        if (asked.LeaderEpoch > partition.LeaderEpoch || asked.PartitionEpoch > partition.PartitionEpoch)
        {
            return ErrorCode.NotController; // The leader has learned of it from a newer controller.
        }

        if (asked.LeaderEpoch < partition.LeaderEpoch)
        {
            return ErrorCode.FencedLeaderEpoch;
        }

        if (brokerId != partition.Leader)
        {
            return ErrorCode.InvalidRequest;
        }

        if (asked.PartitionEpoch < partition.PartitionEpoch)
        {
            return ErrorCode.InvalidUpdateVersion;
        }

        // Kafka does not look at the directories of replicas, and may have one that failed as the last in sync.
        var members = Members(asked);
        return !IsIsr(partition, members) || !IsRecovery(partition, members.Count, asked.LeaderRecoveryState) ? ErrorCode.InvalidRequest
            : members.TrueForAll(member => election.CanLead(partition, member.BrokerId) && IsSameStart(image, member)) ? ErrorCode.None
            : ErrorCode.IneligibleReplica;
    }

    // Version 2 has ids alone.
    private static List<AlterPartitionRequest.BrokerState> Members(PartitionWish asked) => asked.NewIsr.Count == 0 ? asked.NewIsrWithEpochs
        : asked.NewIsr.ConvertAll(id => new AlterPartitionRequest.BrokerState { BrokerId = id });

    private static bool IsIsr(PartitionImage partition, List<AlterPartitionRequest.BrokerState> members)
    {
        var ids = members.Select(member => member.BrokerId).ToHashSet();
        return ids.Count == members.Count && ids.Contains(partition.Leader) && ids.IsSubsetOf(partition.Replicas);
    }

    // A leader that may lack records recovers alone, and does not fall back to it.
    private static bool IsRecovery(PartitionImage partition, int members, sbyte state) =>
        state == Recovered || (state == Recovering && members == 1 && partition.IsRecovering);

    // The one that the leader has seen in sync.
    private static bool IsSameStart(MetadataImage image, AlterPartitionRequest.BrokerState member) =>
        member.BrokerEpoch == -1 || member.BrokerEpoch == image.Brokers.Find(member.BrokerId)!.Epoch;
}
