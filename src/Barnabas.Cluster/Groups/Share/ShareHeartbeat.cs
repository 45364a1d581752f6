using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.ShareState;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>Applies an accepted heartbeat to a share group. Owned by one decision.</summary>
internal sealed class ShareHeartbeat(ShareGroup group, GroupDraft<ShareMember, TopicIdPartition> draft, MetadataImage image)
{
    private List<TopicImage>? _topics;

    private List<TopicImage> Topics => _topics ??= ShareGroup.GetTopics(draft.Members, image);

    /// <summary>Completes the draft. Returns the initialization to send after the commit, or null.</summary>
    public ShareStateChange? Apply(bool changesSubscription, in GroupContext turn)
    {
        var toInitialize = changesSubscription || !group.Watch.IsUnchanged(image) ? CheckTopics(changesSubscription, turn) : [];
        if (draft.IsTargetDue(turn.NowMs))
        {
            var members = draft.Members.ConvertAll(member => new AssignedMember(
                member.Id,
                null,
                member.RackId,
                GetTopicIds(member),
                group.GetTarget(member.Id) ?? []
            ));
            draft.SetTargets(SimpleAssignor.Assign(members, Topics.SelectMany(group.Partitions.GetAssignable)), turn);
        }

        draft.Complete(draft.IsSettled ? draft.Sender : MoveToTarget(draft.Sender), turn);
        return toInitialize.Count == 0 ? null : BeginInitialization(toInitialize, turn);
    }

    // Raises the group epoch if the topics require it, and returns the partitions whose initialization can begin.
    private List<TopicIdPartition> CheckTopics(bool changesSubscription, in GroupContext turn)
    {
        var state = group.Partitions;
        var missing = Topics.SelectMany(StatePartitions.GetAll).Where(each => !state.Initialized.ContainsPartition(each)).ToList();
        var toInitialize = turn.Coordinator.ShareState.IsBusy(group.Id) ? [] : missing;

        // A repetition needs a higher state epoch, which fences the earlier attempt.
        var isRepetition = toInitialize.Exists(each => state.Initializing.ContainsPartition(each));
        var hash = TopicHash.HashGroup(Topics, image);

        // The write or the initialization may fail, so heartbeats keep checking until one finds no work.
        group.Watch.Reset();
        if (changesSubscription || isRepetition || hash != group.TopicsHash || (!draft.IsTargetOutdated && !group.IsAssigned(Topics)))
        {
            draft.Epoch = group.BumpEpoch(hash, turn);
        }
        else if (missing.Count == 0)
        {
            group.Watch.MarkChecked(image);
        }

        return toInitialize;
    }

    private ImmutableArray<Uuid> GetTopicIds(ShareMember member) =>
        [.. member.Topics.Select(name => image.Topics.Find(name)).OfType<TopicImage>().Select(topic => topic.Id).Order()];

    private ShareMember MoveToTarget(ShareMember member)
    {
        var subscribed = GetTopicIds(member);
        return member with
        {
            Epoch = draft.TargetEpoch,
            PreviousEpoch = member.Epoch == draft.TargetEpoch ? member.PreviousEpoch : member.Epoch,
            Assigned = draft.Target.RemoveAll(partition => subscribed.BinarySearch(partition.TopicId) < 0),
        };
    }

    private ShareStateChange BeginInitialization(List<TopicIdPartition> partitions, in GroupContext turn)
    {
        var before = group.Partitions;
        var after = group.Partitions.WithInitializing(partitions);
        if (!after.Initializing.SequenceEqual(before.Initializing) || !after.Deleting.SequenceEqual(before.Deleting))
        {
            turn.Decision.Add(after.CreateRecord(group.Id, image));
        }

        // A partition that was added to a topic in use must be read from its start. For a new topic, the group's reset strategy decides.
        var inUse = before.Initialized.Select(partition => partition.TopicId).ToHashSet();
        return turn.Coordinator.ShareState.Begin(
            group.Id,
            partitions.ConvertAll(each =>
                ShareStateRequest.Initialize(
                    new SharePartitionKey(group.Id, each.TopicId, each.Partition),
                    draft.Epoch,
                    inUse.Contains(each.TopicId) ? 0 : -1
                )
            )
        );
    }
}
