using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Migration;

/// <summary>Converts a live classic group to a consumer group when its first consumer-protocol member joins. Stateless.</summary>
internal static class Upgrade
{
    /// <summary>Whether upgrades are enabled and all current members can be converted.</summary>
    public static bool IsPossible(ClassicGroup group, ConsumerGroupConfig config) =>
        config.AllowsUpgrade
        && group.HasConsumers
        && group.Members.Count <= config.MaxGroupSize
        && group.Members.All(member =>
            member.Protocols.Count > 0 && ClassicProtocolCodec.ReadSubscription(member.Protocols[0].Metadata) is not null
        );

    /// <summary>Adds the records of a consumer group with the same members, generation and assignment, and returns that group.</summary>
    public static ConsumerGroup Convert(ClassicGroup classic, in GroupContext turn)
    {
        var image = turn.Coordinator.Image;
        var group = new ConsumerGroup(classic.Id);
        var members = classic
            .Members.Select(member => ConvertMember(classic, member, image))
            .OrderBy(m => m.Id, StringComparer.Ordinal)
            .ToList();
        var records = new List<ConsumerGroupRecord>();
        records.AddRange(members.Select(member => MemberRecords.CreateMetadataRecord(group.Id, member)));

        // A static member that only changes its protocol does not raise the epoch. If the assignment needs work, a hash that cannot match
        // makes the same heartbeat raise it.
        var hash = GroupTopics.Resolve(group, members, image).Hash(image);
        var isSettled = classic.State == ClassicState.Stable && OwnAllPartitions(members, image);
        records.Add(
            new ConsumerEpochRecord(
                group.Id,
                new ConsumerGroupMetadataValue { Epoch = classic.Generation, MetadataHash = isSettled ? hash : ~hash }
            )
        );
        records.AddRange(
            members.Select(member =>
                MemberRecords.CreateTargetRecord(group.Id, member.Id, [.. member.Assigned.Select(held => held.Partition)])
            )
        );
        records.Add(
            new ConsumerTargetEpochRecord(group.Id, new ConsumerGroupTargetAssignmentMetadataValue { AssignmentEpoch = classic.Generation })
        );
        records.AddRange(members.Select(member => MemberRecords.CreateAssignmentRecord(group.Id, member)));
        turn.Decision.Add(new GroupMetadataRecord(classic.Id, null));
        foreach (var record in records)
        {
            // The coordinator does not have the new group yet, but the rest of this decision builds on it.
            turn.Decision.Add(record);
            group.Replay(record);
        }

        return group;
    }

    private static bool OwnAllPartitions(List<ConsumerMember> members, MetadataImage image) =>
        members
            .SelectMany(member => member.Assigned, (_, held) => held.Partition)
            .ToHashSet()
            .SetEquals(
                members
                    .SelectMany(member => member.Topics)
                    .Distinct()
                    .Select(name => image.Topics.Find(name))
                    .OfType<TopicImage>()
                    .SelectMany(topic => topic.Partitions.Select((_, index) => new TopicIdPartition(topic.Id, index)))
            );

    private static ConsumerMember ConvertMember(ClassicGroup group, ClassicMember member, MetadataImage image)
    {
        var subscription = ClassicProtocolCodec.ReadSubscription(member.Protocols[0].Metadata)!;

        // Even during a rebalance, a member owns its last assignment until it rejoins.
        var assigned = ClassicProtocolCodec.ReadAssignment(member.Assignment, image);
        var epoch = group.Generation;
        return new ConsumerMember(member.Id)
        {
            InstanceId = member.InstanceId,
            RackId = subscription.RackId,
            ClientId = member.ClientId,
            ClientHost = member.ClientHost,
            Topics = MemberRecords.SortNames(subscription.Topics),
            RebalanceTimeoutMs = member.RebalanceTimeoutMs,
            Classic = new ConsumerGroupMemberMetadataValue.ClassicMemberMetadataData
            {
                SessionTimeoutMs = member.SessionTimeoutMs,
                SupportedProtocols = member.Protocols.ConvertAll(protocol => new ConsumerGroupMemberMetadataValue.ClassicProtocol
                {
                    Name = protocol.Name,
                    Metadata = protocol.Metadata,
                }),
            },
            Epoch = epoch,
            PreviousEpoch = epoch,
            Assigned = [.. assigned.Select(partition => new HeldPartition(partition, epoch))],
        };
    }
}
