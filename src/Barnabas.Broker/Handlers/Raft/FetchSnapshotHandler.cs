using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Serves metadata snapshots to other nodes, in chunks.</summary>
/// <param name="quorum">The local quorum member.</param>
/// <param name="clusterId">The cluster ID of this node.</param>
internal sealed class FetchSnapshotHandler(QuorumDriver quorum, string clusterId)
    : MessageHandler<FetchSnapshotRequest>(ApiKey.FetchSnapshot)
{
    private const int MaxChunkBytes = 8 << 20;

    /// <inheritdoc/>
    protected override void Handle(Request request, FetchSnapshotRequest message)
    {
        if (message.ClusterId is { } cluster && cluster != clusterId)
        {
            request.Complete(new FetchSnapshotResponse { ErrorCode = ErrorCode.InconsistentClusterId });
            return;
        }

        if (message.Topics is not [{ Partitions: [var requested] } topic])
        {
            request.Complete(new FetchSnapshotResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        var isMetadata = topic.Name == TopicNames.ClusterMetadata && requested.Partition == 0;
        var listener = request.Connection.Listener.Name;
        request.CompleteOn(quorum.ReadLoop, () =>
        {
            var status = quorum.Status;
            var chunk = new FetchSnapshotResponse.PartitionSnapshot
            {
                Index = requested.Partition,
                SnapshotId = new() { EndOffset = requested.SnapshotId.EndOffset, Epoch = requested.SnapshotId.Epoch },
                CurrentLeader = new() { LeaderId = status.LeaderId, LeaderEpoch = status.LeaderEpoch },
                Position = requested.Position,
                UnalignedRecords = Array.Empty<byte>(),
            };
            chunk.ErrorCode = !isMetadata ? ErrorCode.UnknownTopicOrPartition : status.CheckLeader(requested.CurrentLeaderEpoch);
            if (chunk.ErrorCode == ErrorCode.None)
            {
                Read(chunk, Math.Clamp(message.MaxBytes, 0, MaxChunkBytes));
                if (chunk.Position == 0)
                {
                    // A node that receives a corrupt snapshot only starts again.
                    quorum.Scrubber.Request();
                }
            }

            var response = new FetchSnapshotResponse { Topics = [new() { Name = topic.Name, Partitions = [chunk] }] };
            if (request.ApiVersion >= 1 && status.FindLeaderEndpoint(listener) is { } leader)
            {
                response.NodeEndpoints.Add(
                    new()
                    {
                        NodeId = status.LeaderId,
                        Host = leader.Host,
                        Port = leader.Port,
                    }
                );
            }

            return response;
        });
    }

    private void Read(FetchSnapshotResponse.PartitionSnapshot chunk, int maxBytes)
    {
        try
        {
            using var file = quorum.Node.Replica.Snapshots.Open(new SnapshotId(chunk.SnapshotId.EndOffset, chunk.SnapshotId.Epoch));
            if (file is null)
            {
                chunk.ErrorCode = ErrorCode.SnapshotNotFound;
            }
            else if (chunk.Position < 0 || chunk.Position >= file.Length)
            {
                chunk.ErrorCode = ErrorCode.PositionOutOfRange;
            }
            else
            {
                var bytes = new byte[Math.Min(maxBytes, file.Length - chunk.Position)];
                chunk.Size = file.Length;
                chunk.UnalignedRecords = bytes[..file.Read(bytes, chunk.Position)];
            }
        }
        catch (IOException)
        {
            // A newer snapshot may have just replaced the file.
            chunk.ErrorCode = ErrorCode.SnapshotNotFound;
        }
    }
}
