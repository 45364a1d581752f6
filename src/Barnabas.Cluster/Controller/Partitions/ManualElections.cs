using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Partitions;

using PartitionResult = ElectLeadersResponse.PartitionResult;
using TopicResult = ElectLeadersResponse.ReplicaElectionResult;

/// <summary>Decides ElectLeaders. Each partition succeeds or fails independently. Stateless.</summary>
public static class ManualElections
{
    private const sbyte Preferred = 0, Unclean = 1;

    /// <summary>Performs a preferred or unclean election for the named partitions, or for all partitions.</summary>
    public static ElectLeadersResponse Decide(ControllerMachine machine, ElectLeadersRequest request, Decision<MetadataRecord> decision)
    {
        if (request.ElectionType is not (Preferred or Unclean))
        {
            return Refused(request, ErrorCode.InvalidRequest, $"Unknown election type {request.ElectionType}");
        }

        var (topics, election) = (machine.Image.Topics, new LeaderElection(machine.Image, machine.Settings));
        return new ElectLeadersResponse
        {
            ReplicaElectionResults = request.TopicPartitions is { } asked
                ? asked.ConvertAll(topic => new TopicResult
                {
                    Topic = topic.Topic,
                    PartitionResult = topic.Partitions.ConvertAll(partition => Elect(topics.Find(topic.Topic), topic.Topic, partition)),
                })
                : [.. topics.All.Select(topic => new TopicResult
                {
                    Topic = topic.Name,

                    // A request for all partitions reports only those that needed an election.
                    PartitionResult = [.. Enumerable.Range(0, topic.Partitions.Length).Select(partition => Elect(topic, topic.Name, partition))
                        .Where(result => result.ErrorCode != ErrorCode.ElectionNotNeeded)],
                })],
        };

        PartitionResult Elect(TopicImage? topic, string name, int partition)
        {
            var refusal = topic is null ? new Refusal(ErrorCode.UnknownTopicOrPartition, $"No such topic as {name}")
                : topic.Find(partition) is null ? new Refusal(ErrorCode.UnknownTopicOrPartition, $"No such partition as {name}-{partition}")
                : ManualElections.Elect(election, topic, partition, request.ElectionType, decision);
            return new PartitionResult { PartitionId = partition, ErrorCode = refusal.Error, ErrorMessage = refusal.Message };
        }
    }

    /// <summary>Creates the response for a request that fails as a whole.</summary>
    public static ElectLeadersResponse Refused(ElectLeadersRequest request, ErrorCode error, string? message) => new()
    {
        ErrorCode = error,
        ReplicaElectionResults = request.TopicPartitions?.ConvertAll(topic => new TopicResult
        {
            Topic = topic.Topic,
            PartitionResult = topic.Partitions.ConvertAll(partition =>
                new PartitionResult { PartitionId = partition, ErrorCode = error, ErrorMessage = message }),
        }) ?? [],
    };

    private static Refusal Elect(LeaderElection election, TopicImage topic, int index, sbyte type, Decision<MetadataRecord> decision)
    {
        var partition = topic.Partitions[index];
        var hasLeader = type == Preferred ? partition.Leader == partition.Replicas[0] : partition.Leader != PartitionImage.NoLeader;
        return hasLeader ? new Refusal(ErrorCode.ElectionNotNeeded, "Leader election not needed for topic partition.")
            : type == Preferred
                ? election.Prefer(topic, index, decision) ? Refusal.None
                    : new Refusal(ErrorCode.PreferredLeaderNotAvailable, "The preferred leader was not available.")
            : election.Force(topic, index, decision) ? Refusal.None
                : new Refusal(ErrorCode.EligibleLeadersNotAvailable, "Eligible topic partition leaders are not available.");
    }
}
