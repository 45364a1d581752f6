using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>Deletes all groups' offsets for a deleted topic, a limited number per turn. Owned by the coordinator's loop.</summary>
internal sealed class DeleteTopicOffsetsOperation(GroupCoordinator coordinator, string topic, Uuid topicId) : InternalGroupOperation
{
    private bool _isFull;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        foreach (var group in stateMachine.Groups)
        {
            if (stateMachine.Offsets.Find(group.Id) is { } offsets && offsets.Topics.TryGetValue(topic, out var partitions))
            {
                AddTombstones(group.Id, partitions, decision);
            }

            foreach (var (pendingTopic, partition) in stateMachine.Offsets.Pending.GetPartitions(group.Id))
            {
                if (pendingTopic == topic)
                {
                    decision.Add(new OffsetRecord(group.Id, topic, partition, null));
                }
            }
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (error == ErrorCode.None && _isFull)
        {
            coordinator.SubmitLater(new DeleteTopicOffsetsOperation(coordinator, topic, topicId));
        }
    }

    private void AddTombstones(string groupId, SortedList<int, StoredOffset> partitions, Decision<GroupRecord> decision)
    {
        foreach (var (partition, stored) in partitions)
        {
            if (decision.Count >= coordinator.Config.MaxRecordsPerDecision)
            {
                _isFull = true;
                return;
            }

            // A new topic with the same name may already have offsets.
            if (stored.Value.TopicId == Uuid.Zero || stored.Value.TopicId == topicId)
            {
                decision.Add(new OffsetRecord(groupId, topic, partition, null));
            }
        }
    }
}
