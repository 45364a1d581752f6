using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Handles a candidate's vote or pre-vote request.</summary>
/// <param name="quorum">The local quorum member.</param>
/// <param name="clusterId">The cluster ID of this node.</param>
internal sealed class VoteHandler(QuorumDriver quorum, string clusterId) : MessageHandler<VoteRequest>(ApiKey.Vote)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, VoteRequest message)
    {
        if (message.ClusterId is { } cluster && cluster != clusterId)
        {
            request.Complete(new VoteResponse { ErrorCode = ErrorCode.InconsistentClusterId });
            return;
        }

        if (message.Topics is not [{ TopicName: TopicNames.ClusterMetadata, Partitions: [{ PartitionIndex: 0 } requested] }])
        {
            request.Complete(new VoteResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        var candidacy = new VoteMessage(
            requested.ReplicaEpoch,
            new ReplicaKey(requested.ReplicaId, requested.ReplicaDirectoryId),
            requested.LastOffsetEpoch,
            requested.LastOffset,
            requested.PreVote
        );
        quorum.Receive(candidacy, new ReplicaKey(message.VoterId, requested.VoterDirectoryId), reply =>
        {
            var result = new VoteResponse.PartitionData
            {
                ErrorCode = reply.Error,
                LeaderId = reply.LeaderId,
                LeaderEpoch = reply.Epoch,
                VoteGranted = reply.IsGranted,
            };
            var response = new VoteResponse { Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [result] }] };
            if (request.ApiVersion >= 1 && quorum.FindEndpoint(reply.LeaderId, request.Connection.Listener.Name) is { } leader)
            {
                response.NodeEndpoints.Add(
                    new()
                    {
                        NodeId = reply.LeaderId,
                        Host = leader.Host,
                        Port = leader.Port,
                    }
                );
            }

            request.Complete(response);
        });
    }
}
