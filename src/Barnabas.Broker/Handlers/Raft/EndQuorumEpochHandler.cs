using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Handles the resignation of the quorum leader.</summary>
/// <param name="quorum">The local quorum member.</param>
/// <param name="clusterId">The cluster ID of this node.</param>
internal sealed class EndQuorumEpochHandler(QuorumDriver quorum, string clusterId)
    : MessageHandler<EndQuorumEpochRequest>(ApiKey.EndQuorumEpoch)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, EndQuorumEpochRequest message)
    {
        if (message.ClusterId is { } cluster && cluster != clusterId)
        {
            request.Complete(new EndQuorumEpochResponse { ErrorCode = ErrorCode.InconsistentClusterId });
            return;
        }

        if (message.Topics is not [{ TopicName: TopicNames.ClusterMetadata, Partitions: [{ PartitionIndex: 0 } partition] }])
        {
            request.Complete(new EndQuorumEpochResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        var end = new EndEpochMessage(
            partition.LeaderEpoch,
            new ReplicaKey(partition.LeaderId, Uuid.Zero),
            request.ApiVersion >= 1
                ?
                [
                    .. partition.PreferredCandidates.Select(candidate => new ReplicaKey(
                        candidate.CandidateId,
                        candidate.CandidateDirectoryId
                    )),
                ]
                : [.. partition.PreferredSuccessors.Select(id => new ReplicaKey(id, Uuid.Zero))]
        );
        quorum.Receive(end, new ReplicaKey(-1, Uuid.Zero), reply =>
        {
            var result = new EndQuorumEpochResponse.PartitionData
            {
                ErrorCode = reply.Error,
                LeaderId = reply.LeaderId,
                LeaderEpoch = reply.Epoch,
            };
            var response = new EndQuorumEpochResponse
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
