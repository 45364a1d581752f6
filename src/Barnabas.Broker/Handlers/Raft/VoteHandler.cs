using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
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

        if (message.Topics is not [{ TopicName: TopicNames.ClusterMetadata, Partitions: [{ PartitionIndex: 0 } asked] }])
        {
            request.Complete(new VoteResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        var wish = new VoteWish(
            asked.ReplicaEpoch, new ReplicaKey(asked.ReplicaId, asked.ReplicaDirectoryId), asked.LastOffsetEpoch, asked.LastOffset, asked.PreVote);
        quorum.Take(wish, new ReplicaKey(message.VoterId, asked.VoterDirectoryId), reply =>
        {
            var answer = new VoteResponse.PartitionData
            {
                ErrorCode = reply.Error, LeaderId = reply.LeaderId, LeaderEpoch = reply.Epoch, VoteGranted = reply.IsGranted,
            };
            var response = new VoteResponse { Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [answer] }] };
            if (request.ApiVersion >= 1 && quorum.EndpointOf(reply.LeaderId, request.Connection.Listener.Name) is { } leader)
            {
                response.NodeEndpoints.Add(new() { NodeId = reply.LeaderId, Host = leader.Host, Port = leader.Port });
            }

            request.Complete(response);
        });
    }
}
