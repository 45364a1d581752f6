using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Cluster.Groups.Consumer.Patterns;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

using ClassicMetadata = ConsumerGroupMemberMetadataValue.ClassicMemberMetadataData;
using Draft = GroupDraft<ConsumerMember, TopicIdPartition>;

/// <summary>Applies an accepted heartbeat, or a classic member's JoinGroup, to a consumer group. Owned by one decision.</summary>
internal sealed class ConsumerHeartbeat(ConsumerGroup group, ConsumerGroupHeartbeatRequest request, GroupCaller caller, MetadataImage image)
{
    private GroupTopics? _topics;

    /// <summary>Adds the records, and returns the resulting group.</summary>
    /// <param name="found">The sender, which is blank if it is new. The decision already has the records of a static replacement.</param>
    /// <param name="classic">The join metadata of a classic-protocol member, or null.</param>
    /// <param name="turn">Receives the records.</param>
    public Draft Apply(MemberLookup<ConsumerMember> found, ClassicMetadata? classic, in GroupContext turn)
    {
        var before = found.Member!;
        var sender = before.WithClient(caller, request.InstanceId, request.RackId, request.RebalanceTimeoutMs) with
        {
            Topics = request.SubscribedTopicNames is { } names ? MemberRecords.SortNames(names) : before.Topics,
            Pattern = request.SubscribedTopicRegex ?? before.Pattern,
            ServerAssignor = request.ServerAssignor ?? before.ServerAssignor,
            Classic = classic,
        };
        var draft = new Draft(group, sender, found.ReplacedId is null ? group.Find(sender.Id) : before, found.ReplacedId, turn);
        PatternUse.Drop(group, before, sender, turn);
        PatternUse.Refresh(group, sender, caller.CanDescribe, turn);

        var config = turn.Coordinator.Config.Consumer;
        if (ChangesAssignor(before, sender, config) || ChangesTopics(before, draft))
        {
            draft.Epoch = GroupEpoch.Bump(group, GetTopics(draft), turn);
        }

        if (draft.IsTargetDue(turn.NowMs))
        {
            var assignor = GetAssignor(group.PreferredAssignor(before, sender), config);
            draft.SetTargets(ConsumerTargetAssignment.Compute(draft, GetTopics(draft), assignor, image), turn);
        }

        // An expression that is not resolved yet narrows the subscription without a new epoch.
        draft.Complete(draft.IsSettled && sender.Pattern == before.Pattern ? sender : Reconcile(draft), turn);
        return draft;
    }

    private static ConsumerAssignor GetAssignor(string? preferred, ConsumerGroupConfig config) =>
        ConsumerAssignor.Find(preferred ?? config.Assignors[0]) ?? UniformAssignor.Instance;

    private bool ChangesAssignor(ConsumerMember before, ConsumerMember sender, ConsumerGroupConfig config) =>
        before.ServerAssignor != sender.ServerAssignor
        && GetAssignor(group.PreferredAssignor(), config) != GetAssignor(group.PreferredAssignor(before, sender), config);

    private bool ChangesTopics(ConsumerMember before, Draft draft)
    {
        if (!before.Topics.SequenceEqual(draft.Sender.Topics) || PatternUse.BumpsEpoch(group, before, draft.Sender))
        {
            return true;
        }

        // A new expression raises the epoch when it is resolved. A target from before then would lack the member's topics.
        if (group.Watch.IsUnchanged(image))
        {
            return false;
        }

        // The write may fail, so the watch learns only of a result that does not depend on it.
        var hasSameHash = GetTopics(draft).Hash(image) == group.TopicsHash;
        if (hasSameHash && before.Pattern == draft.Sender.Pattern)
        {
            group.Watch.MarkChecked(image);
        }

        return !hasSameHash;
    }

    private GroupTopics GetTopics(Draft draft) => _topics ??= GroupTopics.Resolve(group, draft.Members, image);

    private ConsumerMember Reconcile(Draft draft)
    {
        var subscribed = GroupTopics.Resolve(group, [draft.Sender], image).GetTopicIds(draft.Sender).ToHashSet();
        var target = draft.Target.RemoveAll(partition => !subscribed.Contains(partition.TopicId));
        var reconciliation = new Reconciliation(
            draft.TargetEpoch,
            target,
            request.TopicPartitions is { } owned ? PartitionLists.From(owned) : null,
            group.IsFree
        );
        return reconciliation.Next(draft.Sender, partition => subscribed.Contains(partition.TopicId));
    }
}
