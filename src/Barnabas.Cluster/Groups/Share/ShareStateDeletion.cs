using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>Starts the deletion of a share group's state. Stateless.</summary>
internal static class ShareStateDeletion
{
    /// <summary>Marks distinct topics as deleting, and returns the change that deletes the state of all their partitions.</summary>
    public static ShareStateChange Begin(ShareGroup group, List<TopicImage> topics, in GroupContext turn)
    {
        turn.Decision.Add(
            group.Partitions.WithDeleting([.. topics.Select(topic => topic.Id)]).CreateRecord(group.Id, turn.Coordinator.Image)
        );
        var keys = topics.SelectMany(StatePartitions.GetAll).Select(each => new SharePartitionKey(group.Id, each.TopicId, each.Partition));
        return turn.Coordinator.ShareState.Begin(group.Id, [.. keys.Select(ShareStateRequest.Delete)]);
    }
}

/// <summary>
/// Removes a deleted topic from one share group. The share coordinator deletes the state. Owned by the coordinator's loop.
/// </summary>
internal sealed class ForgetShareTopicOperation(string groupId, Uuid topicId) : InternalGroupOperation
{
    /// <summary>Submits one operation for each share group that has state for the topic.</summary>
    public static void SubmitAll(GroupCoordinator coordinator, Uuid topicId)
    {
        foreach (var group in coordinator.Groups.OfType<ShareGroup>().Where(group => group.Partitions.Names.ContainsKey(topicId)).ToList())
        {
            coordinator.Submit(new ForgetShareTopicOperation(group.Id, topicId));
        }
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (stateMachine.Find(groupId) is ShareGroup group)
        {
            decision.Add(group.Partitions.Without([topicId]).CreateRecord(groupId, stateMachine.Image));
        }
    }
}
