using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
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

        if (message.Topics is not [{ TopicName: TopicNames.ClusterMetadata, Partitions: [{ PartitionIndex: 0 } partition] }])
        {
            request.Complete(new BeginQuorumEpochResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        // This node always connects through its first controller listener, regardless of the listener on which the request arrived.
        if (
            (message.LeaderEndpoints.Find(candidate => candidate.Name == quorum.Listener) ?? message.LeaderEndpoints.FirstOrDefault()) is
            { } endpoint
        )
        {
            quorum.SetLeaderAddress(partition.LeaderId, new HostAndPort(endpoint.Host, endpoint.Port));
        }

        var begin = new BeginEpochMessage(partition.LeaderEpoch, new ReplicaKey(partition.LeaderId, Uuid.Zero));
        quorum.Receive(begin, new ReplicaKey(message.VoterId, partition.VoterDirectoryId), reply =>
        {
            var result = new BeginQuorumEpochResponse.PartitionData
            {
                ErrorCode = reply.Error,
                LeaderId = reply.LeaderId,
                LeaderEpoch = reply.Epoch,
            };
            var response = new BeginQuorumEpochResponse
            {
                Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [result] }],
            };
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
