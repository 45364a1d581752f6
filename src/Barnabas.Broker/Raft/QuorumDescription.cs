using Barnabas.Base;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Raft;

/// <summary>Builds DescribeQuorum responses. Stateless.</summary>
internal static class QuorumDescription
{
    // A running voter fetches twice a second.
    private const long MaxFetchAgeMs = 3_000;

    /// <summary>
    /// Returns the leader's view of the quorum, or an error if this node is not the leader. Call it on the metadata loop, which owns the
    /// followers' progress.
    /// </summary>
    public static DescribeQuorumResponse Create(QuorumDriver quorum, DescribeQuorumRequest message, short version)
    {
        var response = new DescribeQuorumResponse { ErrorMessage = "" };
        var isLeader = quorum.Status.IsLeader;
        var isMetadataRequested = false;
        foreach (var topic in message.Topics)
        {
            var topicResult = new DescribeQuorumResponse.TopicData { TopicName = topic.TopicName };
            foreach (var partition in topic.Partitions)
            {
                var isMetadata = topic.TopicName == TopicNames.ClusterMetadata && partition.PartitionIndex == 0;
                isMetadataRequested |= isMetadata;
                topicResult.Partitions.Add(
                    !isMetadata ? CreateUnknownPartition(partition.PartitionIndex)
                    : isLeader ? DescribeMetadataPartition(quorum, version)
                    : CreateNotLeader()
                );
            }

            response.Topics.Add(topicResult);
        }

        if (isMetadataRequested && isLeader && version >= 2)
        {
            AddNodes(response, quorum.Status);
        }

        return response;
    }

    /// <summary>Returns the number of voters that have not fetched recently, or null unless this node leads. Call it on the loop.</summary>
    public static int? CountUnavailableVoters(QuorumDriver quorum) =>
        !quorum.Status.IsLeader
            ? null
            : DescribeMetadataPartition(quorum, version: 0)
                .CurrentVoters.Count(voter => quorum.NowMs - voter.LastFetchTimestamp > MaxFetchAgeMs);

    private static DescribeQuorumResponse.PartitionData CreateUnknownPartition(int partition) =>
        new()
        {
            PartitionIndex = partition,
            ErrorCode = ErrorCode.UnknownTopicOrPartition,
            ErrorMessage = "Only __cluster_metadata-0 has a quorum. Request that partition.",
        };

    private static DescribeQuorumResponse.PartitionData CreateNotLeader() =>
        new()
        {
            ErrorCode = ErrorCode.NotLeaderOrFollower,
            ErrorMessage = "This node does not lead the metadata quorum. Send the request to the active controller.",
        };

    private static DescribeQuorumResponse.PartitionData DescribeMetadataPartition(QuorumDriver quorum, short version)
    {
        var status = quorum.Status;
        var partition = new DescribeQuorumResponse.PartitionData
        {
            ErrorMessage = "",
            LeaderId = status.LeaderId,
            LeaderEpoch = status.LeaderEpoch,
            HighWatermark = status.HighWatermark,
        };
        var nowMs = quorum.NowMs;
        var raft = quorum.Node.Raft;
        var followers = raft.Followers!.List(nowMs);
        foreach (var voter in status.Voters.Voters)
        {
            var log = voter.Key.Matches(raft.Settings.Self.Key)
                ? new FollowerLog(voter.Key, status.EndOffset, status.EndOffset, nowMs, nowMs)
                : followers.Where(f => voter.Key.Matches(f.Key)).MaxBy(f => f.FetchedMs) ?? new FollowerLog(voter.Key, -1, -1, -1, -1);
            partition.CurrentVoters.Add(ToReplicaState(log with { Key = voter.Key }, version));
        }

        partition.Observers = [.. followers.Where(f => status.Voters.Find(f.Key) is null).Select(f => ToReplicaState(f, version))];
        return partition;
    }

    private static DescribeQuorumResponse.ReplicaState ToReplicaState(FollowerLog log, short version) =>
        new()
        {
            ReplicaId = log.Key.Id,
            ReplicaDirectoryId = version >= 2 ? log.Key.DirectoryId : Uuid.Zero,
            LogEndOffset = log.EndOffset,
            LastFetchTimestamp = log.FetchedMs,
            LastCaughtUpTimestamp = log.CaughtUpMs,
        };

    private static void AddNodes(DescribeQuorumResponse response, QuorumStatus status)
    {
        foreach (var voter in status.Voters.Voters)
        {
            var node = new DescribeQuorumResponse.Node { NodeId = voter.Key.Id };
            foreach (var endpoint in voter.Endpoints)
            {
                node.Listeners.Add(
                    new()
                    {
                        Name = endpoint.Listener,
                        Host = endpoint.Host,
                        Port = endpoint.Port,
                    }
                );
            }

            response.Nodes.Add(node);
        }
    }
}
