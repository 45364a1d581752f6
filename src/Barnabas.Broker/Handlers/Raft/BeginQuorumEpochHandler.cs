using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Handles the announcement of a new quorum leader.</summary>
/// <param name="quorum">The local quorum member.</param>
/// <param name="clusterId">The cluster ID of this node.</param>
internal sealed class BeginQuorumEpochHandler(QuorumDriver quorum, string clusterId)
    : MessageHandler<BeginQuorumEpochRequest>(ApiKey.BeginQuorumEpoch)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, BeginQuorumEpochRequest message)
    {
        if (message.ClusterId is { } cluster && cluster != clusterId)
        {
            request.Complete(new BeginQuorumEpochResponse { ErrorCode = ErrorCode.InconsistentClusterId });
            return;
        }

        if (message.Topics is not [{ TopicName: TopicNames.ClusterMetadata, Partitions: [{ PartitionIndex: 0 } said] }])
        {
            request.Complete(new BeginQuorumEpochResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        // This node always connects through its first controller listener, regardless of the listener on which the request arrived.
        if ((message.LeaderEndpoints.Find(at => at.Name == quorum.Listener) ?? message.LeaderEndpoints.FirstOrDefault()) is { } place)
        {
            quorum.LeaderIsAt(said.LeaderId, new HostAndPort(place.Host, place.Port));
        }

        var begin = new LeaderBegins(said.LeaderEpoch, new ReplicaKey(said.LeaderId, Uuid.Zero));
        quorum.Take(begin, new ReplicaKey(message.VoterId, said.VoterDirectoryId), reply =>
        {
            var answer = new BeginQuorumEpochResponse.PartitionData
            {
                ErrorCode = reply.Error, LeaderId = reply.LeaderId, LeaderEpoch = reply.Epoch,
            };
            var response = new BeginQuorumEpochResponse { Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [answer] }] };
            if (request.ApiVersion >= 1 && quorum.EndpointOf(reply.LeaderId, request.Connection.Listener.Name) is { } leader)
            {
                response.NodeEndpoints.Add(new() { NodeId = reply.LeaderId, Host = leader.Host, Port = leader.Port });
            }

            request.Complete(response);
        });
    }
}
