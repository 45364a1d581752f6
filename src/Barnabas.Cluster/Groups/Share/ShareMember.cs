using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>A share group member. It never revokes partitions, because several members may read a partition. Immutable.</summary>
internal sealed record ShareMember(string Id) : GroupMember(Id), IRecordedMember<ShareMember>
{
    /// <summary>The subscribed topic names, distinct and in ordinal order.</summary>
    public ImmutableArray<string> Topics { get; init; } = [];

    /// <summary>The assigned partitions, sorted.</summary>
    public ImmutableArray<TopicIdPartition> Assigned { get; init; } = [];

    /// <inheritdoc/>
    public override int HeldCount => Assigned.Length;

    /// <inheritdoc/>
    public override long Measure() => base.Measure() + GroupSizes.MeasureNames(Topics);

    /// <summary>Whether both members have the same member metadata record.</summary>
    public bool HasSameMetadataAs(ShareMember other) => HasSameClientAs(other) && Topics.SequenceEqual(other.Topics);

    /// <summary>Whether both members have the same current assignment record.</summary>
    public bool HasSameAssignmentAs(ShareMember other) => HasSameProgressAs(other) && Assigned.SequenceEqual(other.Assigned);

    public ShareMember With(ShareGroupMemberMetadataValue value) =>
        this with
        {
            RackId = value.RackId,
            ClientId = value.ClientId,
            ClientHost = value.ClientHost,
            Topics = MemberRecords.SortNames(value.SubscribedTopicNames),
        };

    public ShareMember With(ShareGroupCurrentMemberAssignmentValue value) =>
        this with
        {
            Epoch = value.MemberEpoch,
            PreviousEpoch = value.PreviousMemberEpoch,
            Assigned = PartitionLists.From(value.AssignedPartitions, topic => (topic.TopicId, topic.Partitions)),
        };

    public GroupRecord CreateMetadataRecord(string groupId) =>
        new MembershipRecord(
            MembershipRecordType.ShareMember,
            groupId,
            Id,
            new ShareGroupMemberMetadataValue
            {
                RackId = RackId,
                ClientId = ClientId,
                ClientHost = ClientHost,
                SubscribedTopicNames = [.. Topics],
            }
        );

    public GroupRecord CreateAssignmentRecord(string groupId) =>
        new MembershipRecord(
            MembershipRecordType.ShareCurrent,
            groupId,
            Id,
            new ShareGroupCurrentMemberAssignmentValue
            {
                MemberEpoch = Epoch,
                PreviousMemberEpoch = PreviousEpoch,
                AssignedPartitions = PartitionLists.ByTopic(Assigned, (id, list) =>
                    new ShareGroupCurrentMemberAssignmentValue.TopicPartitions { TopicId = id, Partitions = list }
                ),
            }
        );
}
