using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Serves metadata snapshots to other nodes, in chunks.</summary>
/// <param name="quorum">The local quorum member.</param>
/// <param name="clusterId">The cluster ID of this node.</param>
internal sealed class FetchSnapshotHandler(QuorumDriver quorum, string clusterId)
    : MessageHandler<FetchSnapshotRequest>(ApiKey.FetchSnapshot)
{
    private const int BytesMax = 8 << 20;

    /// <inheritdoc/>
    protected override void Handle(Request request, FetchSnapshotRequest message)
    {
        if (message.ClusterId is { } cluster && cluster != clusterId)
        {
            request.Complete(new FetchSnapshotResponse { ErrorCode = ErrorCode.InconsistentClusterId });
            return;
        }

        if (message.Topics is not [{ Partitions: [var asked] } topic])
        {
            request.Complete(new FetchSnapshotResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        var isMetadata = topic.Name == TopicNames.ClusterMetadata && asked.Partition == 0;
        var listener = request.Connection.Listener.Name;
        quorum.Reading.Post(new ActionTask(() =>
        {
            var status = quorum.Status;
            var piece = new FetchSnapshotResponse.PartitionSnapshot
            {
                Index = asked.Partition,
                SnapshotId = new() { EndOffset = asked.SnapshotId.EndOffset, Epoch = asked.SnapshotId.Epoch },
                CurrentLeader = new() { LeaderId = status.LeaderId, LeaderEpoch = status.LeaderEpoch },
                Position = asked.Position,
                UnalignedRecords = Array.Empty<byte>(),
            };
            piece.ErrorCode = !isMetadata ? ErrorCode.UnknownTopicOrPartition : status.CheckLeads(asked.CurrentLeaderEpoch);
            if (piece.ErrorCode == ErrorCode.None)
            {
                Read(piece, Math.Clamp(message.MaxBytes, 0, BytesMax));
            }

            var response = new FetchSnapshotResponse { Topics = [new() { Name = topic.Name, Partitions = [piece] }] };
            if (request.ApiVersion >= 1 && status.LeaderOn(listener) is { } leader)
            {
                response.NodeEndpoints.Add(new() { NodeId = status.LeaderId, Host = leader.Host, Port = leader.Port });
            }

            request.Complete(response);
        }));
    }

    private void Read(FetchSnapshotResponse.PartitionSnapshot piece, int bytesMax)
    {
        try
        {
            using var file = quorum.Node.Replica.Snapshots.Open(new SnapshotId(piece.SnapshotId.EndOffset, piece.SnapshotId.Epoch));
            if (file is null)
            {
                piece.ErrorCode = ErrorCode.SnapshotNotFound;
            }
            else if (piece.Position < 0 || piece.Position >= file.Length)
            {
                piece.ErrorCode = ErrorCode.PositionOutOfRange;
            }
            else
            {
                var bytes = new byte[Math.Min(bytesMax, file.Length - piece.Position)];
                piece.Size = file.Length;
                piece.UnalignedRecords = bytes[..file.Read(bytes, piece.Position)];
            }
        }
        catch (IOException)
        {
            // A newer snapshot may have just replaced the file.
            piece.ErrorCode = ErrorCode.SnapshotNotFound;
        }
    }
}
