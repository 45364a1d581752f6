using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Shares;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Shares;

/// <summary>Applies a share consumer's acknowledgements, and responds when the share coordinator has stored them.</summary>
internal sealed class ShareAcknowledgeHandler(BrokerShares shares, PartitionFinder partitions)
    : MessageHandler<ShareAcknowledgeRequest>(ApiKey.ShareAcknowledge)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, ShareAcknowledgeRequest message)
    {
        if (ShareRequest.Validate(shares, message.GroupId, message.MemberId) is { Code: not ErrorCode.None } error)
        {
            request.Complete(new ShareAcknowledgeResponse { ErrorCode = error.Code });
            return;
        }

        var call = new Call(request, shares.GetShard(message.GroupId!), partitions, message);
        foreach (var topic in message.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var part = call.GetPart(topic.TopicId, partition.PartitionIndex);
                part.Acknowledgements ??= [];
                foreach (var batch in partition.AcknowledgementBatches)
                {
                    ShareRequest.AddBatch(part, batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes, message.IsRenewAck);
                }
            }
        }

        call.Submit();
    }

    /// <summary>One request. Owned by its shard's loop once submitted.</summary>
    private sealed class Call(Request request, ShareShard shard, PartitionFinder partitions, ShareAcknowledgeRequest message)
        : ShareRequest(request, shard, partitions, message.GroupId!, message.MemberId!, message.ShareSessionEpoch)
    {
        protected override void Respond()
        {
            var response = new ShareAcknowledgeResponse { ErrorCode = Error, AcquisitionLockTimeoutMs = LockDurationMs };
            foreach (var topic in (Error == ErrorCode.None ? Parts : []).GroupBy(part => part.TopicId))
            {
                response.Responses.Add(new() { TopicId = topic.Key, Partitions = [.. topic.Select(Describe)] });
            }

            response.NodeEndpoints.AddRange(
                Leaders.Select(leader => new ShareAcknowledgeResponse.NodeEndpoint
                {
                    NodeId = leader.NodeId,
                    Host = leader.Endpoint!.Host,
                    Port = leader.Endpoint.Port,
                    Rack = leader.Rack,
                })
            );
            Request.Unpark();
            Request.Complete(response);
        }

        private ShareAcknowledgeResponse.PartitionData Describe(ShareCallPart part)
        {
            var error = part.AcknowledgeError;
            var leader = FindLeaderHint(part, part.AcknowledgeError.Code);
            return new()
            {
                PartitionIndex = part.Partition,
                ErrorCode = error.Code,
                ErrorMessage = error.Message,
                CurrentLeader = new() { LeaderId = leader?.NodeId ?? 0, LeaderEpoch = leader?.Epoch ?? 0 },
            };
        }
    }
}
