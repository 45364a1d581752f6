using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>Decides AssignReplicasToDirs, which records the log directory of each replica. Stateless.</summary>
public static class BrokerDirectories
{
    /// <summary>Records the directory assignments. Each partition succeeds or fails independently.</summary>
    public static AssignReplicasToDirsResponse Assign(
        ControllerStateMachine stateMachine,
        AssignReplicasToDirsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var response = new AssignReplicasToDirsResponse();
        if (stateMachine.Image.Brokers.Find(request.BrokerId) is not { } broker || broker.Epoch != request.BrokerEpoch)
        {
            response.ErrorCode = ErrorCode.StaleBrokerEpoch;
            return response;
        }

        if (!stateMachine.Image.Features.MetadataVersion.HasDirectories)
        {
            response.ErrorCode = ErrorCode.UnsupportedVersion;
            return response;
        }

        foreach (var directory in request.Directories)
        {
            response.Directories.Add(
                new AssignReplicasToDirsResponse.DirectoryData
                {
                    Id = directory.Id,
                    Topics = directory.Topics.ConvertAll(topic => new AssignReplicasToDirsResponse.TopicData
                    {
                        TopicId = topic.TopicId,
                        Partitions = topic.Partitions.ConvertAll(partition => new AssignReplicasToDirsResponse.PartitionData
                        {
                            PartitionIndex = partition.PartitionIndex,
                            ErrorCode = Assign(stateMachine, broker, directory.Id, topic.TopicId, partition.PartitionIndex, decision),
                        }),
                    }),
                }
            );
        }

        return response;
    }

    private static ErrorCode Assign(
        ControllerStateMachine stateMachine,
        BrokerImage broker,
        Uuid directory,
        Uuid topicId,
        int index,
        Decision<MetadataRecord> decision
    )
    {
        var image = stateMachine.Image;
        if (image.Topics.Find(topicId) is not { } topic)
        {
            return ErrorCode.UnknownTopicId;
        }

        if (topic.Find(index) is not { } partition)
        {
            return ErrorCode.UnknownTopicOrPartition;
        }

        var replicaIndex = partition.Replicas.IndexOf(broker.Id);
        if (replicaIndex < 0)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        if (partition.Directories[replicaIndex] == directory)
        {
            return ErrorCode.None;
        }

        var moved = partition with { Directories = partition.Directories.SetItem(replicaIndex, directory) };

        // An outdated follower may have discarded its log. A new leader epoch fences that log's fetches before the copy can join the ISR.
        var fencesFetches = partition.IsOutdated(broker.Id) && partition.Leader >= 0 && partition.Leader != broker.Id;
        decision.Add(
            new MetadataRecord(
                PartitionChangeRecord.RecordType,
                image.Features.MetadataVersion.PartitionRecordVersion,
                new PartitionChangeRecord
                {
                    TopicId = topicId,
                    PartitionId = index,
                    Leader = fencesFetches ? partition.Leader : PartitionImage.LeaderUnchanged,
                    Directories = [.. moved.Directories],
                }
            )
        );

        // An outdated replica may discard its log to copy another replica's, so it must not stay in the ELR.
        var leavesElr = directory == DirectoryIds.Outdated && partition.Isr.Any(id => id != broker.Id);

        // Elect immediately. Kafka leaves a recovered replica leaderless until the next event that triggers an election.
        new LeaderElection(image, stateMachine.Settings).Run(
            topic,
            index,
            moved,
            decision,
            leavesElr ? broker.Id : LeaderElection.NoBroker
        );
        return ErrorCode.None;
    }
}
