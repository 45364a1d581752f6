using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Handles Fetch on a controller listener, where it serves the metadata log.</summary>
/// <param name="quorum">The local quorum member.</param>
/// <param name="clusterId">The cluster ID of this node.</param>
internal sealed class QuorumFetchHandler(QuorumDriver quorum, string clusterId) : MessageHandler<FetchRequest>(ApiKey.Fetch)
{
    private const int BytesMax = 8 << 20;

    /// <inheritdoc/>
    protected override void Handle(Request request, FetchRequest message)
    {
        if (message.ClusterId is { } cluster && cluster != clusterId)
        {
            request.Complete(new FetchResponse { ErrorCode = ErrorCode.InconsistentClusterId });
            return;
        }

        // Only the metadata topic exists here. As in Kafka, it must be identified by ID, which requires version 13.
        if (message.Topics is not [{ Partitions: [{ Partition: 0 } asked] } topic] || topic.TopicId != TopicNames.ClusterMetadataId)
        {
            request.Complete(new FetchResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        var nodeId = request.ApiVersion >= 15 ? message.ReplicaState.ReplicaId : message.ReplicaId;
        if (nodeId >= 0)
        {
            request.Connection.WhenLost ??= () => quorum.Disconnected(nodeId);
        }

        var parked = new Parked(quorum);
        var mayWait = request.TryPark(parked) && !request.IsHurried;
        parked.Call = new LogFetchCall
        {
            From = new ReplicaKey(nodeId, asked.ReplicaDirectoryId),
            Asked = new LogFetch(asked.CurrentLeaderEpoch, asked.FetchOffset, asked.LastFetchedEpoch),
            HighWatermark = asked.HighWatermark,
            MaxWaitMs = mayWait ? message.MaxWaitMs : Math.Min(0, message.MaxWaitMs),
            BytesMax = Math.Clamp(message.MaxBytes, 0, BytesMax),
            Done = answer =>
            {
                request.Unpark();
                request.Complete(Response(request, answer));
            },
        };
        request.Applied();
        quorum.Fetches.Ask(parked.Call);
    }

    private static FetchResponse Response(Request request, LogFetchAnswer answer)
    {
        var partition = new FetchResponse.PartitionData
        {
            ErrorCode = answer.Error,
            HighWatermark = answer.Error == ErrorCode.None ? answer.Status.HighWatermark : -1,
            LogStartOffset = answer.Log.LogStartOffset,
            CurrentLeader = new() { LeaderId = answer.Status.LeaderId, LeaderEpoch = answer.Status.LeaderEpoch },
            AbortedTransactions = [],
            Records = answer.Records,
        };
        if (answer.Verdict.Diverging is { } end)
        {
            partition.DivergingEpoch = new() { Epoch = end.Epoch, EndOffset = end.StartOffset };
        }

        if (answer.Verdict.Snapshot is { } snapshot)
        {
            partition.SnapshotId = new() { EndOffset = snapshot.EndOffset, Epoch = snapshot.Epoch };
        }

        var response = new FetchResponse { Responses = [new() { TopicId = TopicNames.ClusterMetadataId, Partitions = [partition] }] };
        if (request.ApiVersion >= 16 && answer.Status.LeaderOn(request.Connection.Listener.Name) is { } leader)
        {
            response.NodeEndpoints.Add(new() { NodeId = answer.Status.LeaderId, Host = leader.Host, Port = leader.Port });
        }

        return response;
    }

    /// <summary>Completes a parked fetch when its connection closes or the node shuts down. Safe for any thread.</summary>
    private sealed class Parked(QuorumDriver quorum) : ICancelListener
    {
        public LogFetchCall Call { get; set; } = null!;

        public void Cancelled(Request request) => quorum.Fetches.Hurry(Call);

        public void Hurried(Request request) => quorum.Fetches.Hurry(Call);
    }
}
