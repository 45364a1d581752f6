using System.Collections.Immutable;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>
/// A share group: its members, their assignments, and the partitions for which the share coordinator stores state. Owned by the
/// coordinator's loop.
/// </summary>
internal sealed class ShareGroup(string id) : HeartbeatGroup<ShareMember, TopicIdPartition>(id)
{
    public const string TypeName = "share";

    private readonly Dictionary<string, int> _topicMembers = [];

    /// <summary>The partitions that have state.</summary>
    public StatePartitions Partitions { get; private set; } = StatePartitions.Empty;

    /// <inheritdoc/>
    public override string Type => TypeName;

    /// <inheritdoc/>
    public override string StateName => IsEmpty ? "Empty" : "Stable";

    /// <summary>Applies a share group record to the coordinator's groups.</summary>
    public static void Replay(GroupCoordinator coordinator, MembershipRecord record)
    {
        if (FindForReplay(coordinator, record, record.Value is null, id => new ShareGroup(id)) is not { } group)
        {
            return;
        }

        if (record.Value is null)
        {
            group.ReplayTombstone(record, coordinator);
        }
        else
        {
            group.ReplayValue(record.MemberId!, record.Value);
        }
    }

    /// <summary>Returns the existing topics that any of the members subscribes to, in ordinal name order.</summary>
    public static List<TopicImage> GetTopics(IEnumerable<ShareMember> members, MetadataImage image) =>
        [
            .. members
                .SelectMany(member => member.Topics)
                .Distinct()
                .Order(StringComparer.Ordinal)
                .Select(name => image.Topics.Find(name))
                .OfType<TopicImage>(),
        ];

    /// <inheritdoc/>
    public override bool Subscribes(string topic) => _topicMembers.ContainsKey(topic);

    /// <inheritdoc/>
    public override StateSize Measure() =>
        base.Measure()
            .Plus(new StateSize((long)(Partitions.Initializing.Length + Partitions.Initialized.Length) * GroupSizes.AssignedBytes));

    /// <inheritdoc/>
    public override void AddTombstones(Decision<GroupRecord> decision)
    {
        decision.Add(new MembershipRecord(MembershipRecordType.ShareTargetEpoch, Id));
        decision.Add(new MembershipRecord(MembershipRecordType.SharePartitions, Id));
        decision.Add(new MembershipRecord(MembershipRecordType.ShareEpoch, Id));
    }

    /// <inheritdoc/>
    public override void RemoveMember(string memberId, in GroupContext turn)
    {
        turn.Decision.Add(new MembershipRecord(MembershipRecordType.ShareCurrent, Id, memberId));
        turn.Decision.Add(new MembershipRecord(MembershipRecordType.ShareTarget, Id, memberId));
        turn.Decision.Add(new MembershipRecord(MembershipRecordType.ShareMember, Id, memberId));
        var image = turn.Coordinator.Image;
        var epoch = BumpEpoch(TopicHash.HashGroup(GetTopics(Members.Where(member => member.Id != memberId), image), image), turn);
        if (MemberCount == 1)
        {
            turn.Decision.Add(CreateTargetEpochRecord(epoch, timestampMs: 0));
        }
    }

    /// <summary>Adds the record of the next group epoch, and returns that epoch.</summary>
    public int BumpEpoch(long topicsHash, in GroupContext turn)
    {
        var value = new ShareGroupMetadataValue { Epoch = Epoch + 1, MetadataHash = topicsHash };
        turn.Decision.Add(new MembershipRecord(MembershipRecordType.ShareEpoch, Id, null, value));
        return value.Epoch;
    }

    /// <inheritdoc/>
    public override GroupRecord CreateTargetRecord(string memberId, ImmutableArray<TopicIdPartition> target) =>
        new MembershipRecord(
            MembershipRecordType.ShareTarget,
            Id,
            memberId,
            new ShareGroupTargetAssignmentMemberValue
            {
                TopicPartitions = PartitionLists.ByTopic(target, (topic, list) =>
                    new ShareGroupTargetAssignmentMemberValue.TopicPartition { TopicId = topic, Partitions = list }
                ),
            }
        );

    /// <inheritdoc/>
    public override GroupRecord CreateTargetEpochRecord(int epoch, long timestampMs) =>
        new MembershipRecord(
            MembershipRecordType.ShareTargetEpoch,
            Id,
            null,
            new ShareGroupTargetAssignmentMetadataValue { AssignmentEpoch = epoch, AssignmentTimestamp = timestampMs }
        );

    /// <summary>Whether the target assignment contains exactly the assignable partitions of these topics.</summary>
    public bool IsAssigned(List<TopicImage> topics) =>
        Targets.Values.SelectMany(target => target).ToHashSet().SetEquals(topics.SelectMany(Partitions.GetAssignable));

    /// <inheritdoc/>
    protected override MembershipConfig GetConfig(GroupConfig config) => config.Share;

    /// <inheritdoc/>
    protected override void Count(ShareMember member, int delta)
    {
        foreach (var topic in member.Topics)
        {
            Count(_topicMembers, topic, delta);
        }
    }

    private void ReplayValue(string memberId, IMessage value)
    {
        switch (value)
        {
            case ShareGroupMetadataValue group:
                Epoch = group.Epoch;
                TopicsHash = group.MetadataHash;
                break;
            case ShareGroupTargetAssignmentMetadataValue target:
                TargetEpoch = target.AssignmentEpoch;
                TargetTimestampMs = target.AssignmentTimestamp;
                break;
            case ShareGroupStatePartitionMetadataValue partitions:
                Partitions = StatePartitions.From(partitions);
                Watch.Reset();
                break;
            case ShareGroupMemberMetadataValue member:
                Put((Find(memberId) ?? new ShareMember(memberId)).With(member));
                break;
            case ShareGroupCurrentMemberAssignmentValue current:
                Put((Find(memberId) ?? new ShareMember(memberId)).With(current));
                break;
            case ShareGroupTargetAssignmentMemberValue target:
                Targets[memberId] = PartitionLists.From(target.TopicPartitions, topic => (topic.TopicId, topic.Partitions));
                break;
        }
    }

    private void ReplayTombstone(MembershipRecord record, GroupCoordinator coordinator)
    {
        switch (record.Type)
        {
            case MembershipRecordType.ShareEpoch:
                coordinator.Remove(Id);
                break;
            case MembershipRecordType.SharePartitions:
                Partitions = StatePartitions.Empty;
                break;
            case MembershipRecordType.ShareMember:
                Remove(record.MemberId!);
                coordinator.Sessions.Remove(Id, record.MemberId!);
                break;
            case MembershipRecordType.ShareCurrent when Find(record.MemberId!) is { } member:
                Put(member with { Epoch = GroupMember.LeaveEpoch, PreviousEpoch = GroupMember.LeaveEpoch, Assigned = [] });
                break;
            case MembershipRecordType.ShareTarget:
                Targets.Remove(record.MemberId!);
                break;
        }
    }
}
