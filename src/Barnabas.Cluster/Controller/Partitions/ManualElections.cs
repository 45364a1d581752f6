using Barnabas.Base;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Partitions;

using PartitionResult = ElectLeadersResponse.PartitionResult;
using TopicResult = ElectLeadersResponse.ReplicaElectionResult;

/// <summary>Decides ElectLeaders. Each partition succeeds or fails independently. Stateless.</summary>
public static class ManualElections
{
    private const sbyte Preferred = 0,
        Unclean = 1;

    /// <summary>Performs a preferred or unclean election for the named partitions, or for all partitions.</summary>
    public static ElectLeadersResponse Decide(
        ControllerStateMachine stateMachine,
        ElectLeadersRequest request,
        Decision<MetadataRecord> decision
    )
    {
        if (request.ElectionType is not (Preferred or Unclean))
        {
            return CreateErrorResponse(request, ErrorCode.InvalidRequest, $"Unknown election type {request.ElectionType}");
        }

        var topics = stateMachine.Image.Topics;
        var election = new LeaderElection(stateMachine.Image, stateMachine.Settings);
        return new ElectLeadersResponse
        {
            ReplicaElectionResults = request.TopicPartitions is { } requested
                ? requested.ConvertAll(topic => new TopicResult
                {
                    Topic = topic.Topic,
                    PartitionResult = topic.Partitions.ConvertAll(partition => Elect(topics.Find(topic.Topic), topic.Topic, partition)),
                })
                :
                [
                    .. topics.All.Select(topic => new TopicResult
                    {
                        Topic = topic.Name,

                        // A request for all partitions reports only those that needed an election.
                        PartitionResult =
                        [
                            .. Enumerable
                                .Range(0, topic.Partitions.Length)
                                .Select(partition => Elect(topic, topic.Name, partition))
                                .Where(result => result.ErrorCode != ErrorCode.ElectionNotNeeded),
                        ],
                    }),
                ],
        };

        PartitionResult Elect(TopicImage? topic, string name, int partition)
        {
            var error =
                topic is null ? new ApiError(ErrorCode.UnknownTopicOrPartition, $"No such topic as {name}")
                : topic.Find(partition) is null
                    ? new ApiError(ErrorCode.UnknownTopicOrPartition, $"No such partition as {name}-{partition}")
                : ManualElections.Elect(stateMachine, election, topic, partition, request.ElectionType, decision);
            return new PartitionResult
            {
                PartitionId = partition,
                ErrorCode = error.Error,
                ErrorMessage = error.Message,
            };
        }
    }

    /// <summary>Creates the response for a request that fails as a whole.</summary>
    public static ElectLeadersResponse CreateErrorResponse(ElectLeadersRequest request, ErrorCode error, string? message) =>
        new()
        {
            ErrorCode = error,
            ReplicaElectionResults = request.TopicPartitions?.ConvertAll(topic => new TopicResult
            {
                Topic = topic.Topic,
                PartitionResult = topic.Partitions.ConvertAll(partition => new PartitionResult
                {
                    PartitionId = partition,
                    ErrorCode = error,
                    ErrorMessage = message,
                }),
            })
                ?? [],
        };

    private static ApiError Elect(
        ControllerStateMachine stateMachine,
        LeaderElection election,
        TopicImage topic,
        int index,
        sbyte type,
        Decision<MetadataRecord> decision
    )
    {
        var partition = topic.Partitions[index];
        var preferred = partition.Replicas[0];
        var hasLeader = type == Preferred ? partition.Leader == preferred : partition.Leader != PartitionImage.NoLeader;
        if (hasLeader)
        {
            return new ApiError(ErrorCode.ElectionNotNeeded, "The partition already has a suitable leader.");
        }

        if (type == Preferred)
        {
            return election.ElectPreferred(topic, index, stateMachine.Demotions, decision)
                ? ApiError.None
                : new ApiError(
                    ErrorCode.PreferredLeaderNotAvailable,
                    stateMachine.Image.IsActive(preferred) && stateMachine.Demotions.IsDemoted(stateMachine.Image, topic, index, preferred)
                        ? $"The replica on broker {preferred} is damaged or demoted. Run 'barnabas doctor' for the cause."
                        : $"Broker {preferred} is offline or outside the ISR. Start it, and retry once it has caught up."
                );
        }

        if (election.ElectUnclean(topic, index, stateMachine.LogComparisons.FindBest(stateMachine.Image, election, topic, index), decision))
        {
            foreach (var policy in TopicPolicy.All)
            {
                policy.OnUncleanElection(topic.Name, decision);
            }

            return ApiError.None;
        }

        return new ApiError(
            ErrorCode.EligibleLeadersNotAvailable,
            $"No replica is online. Start one of the brokers {string.Join(", ", partition.Replicas)}, and retry."
        );
    }
}
