using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Shares;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Shares;

/// <summary>Acquires records for a share consumer, and applies the acknowledgements that the request carries.</summary>
internal sealed class ShareFetchHandler(BrokerShares shares, PartitionFinder partitions, int maxFetchBytes, BrokerTraffic? traffic)
    : MessageHandler<ShareFetchRequest>(ApiKey.ShareFetch)
{
    private const sbyte RecordLimitMode = 1;

    /// <inheritdoc/>
    protected override void Handle(Request request, ShareFetchRequest message)
    {
        if (Validate(message) is { Code: not ErrorCode.None } error)
        {
            request.Complete(new ShareFetchResponse { ErrorCode = error.Code });
            return;
        }

        // A client over its quota acquires nothing, so that no lock runs while it is muted. Its acknowledgements still count.
        request.IsThrottledFetch = request.Allowance?.Fetched?.GetWaitUs(request.Loop.NowUs) > 0;
        var added = new List<(Uuid, int)>();
        var call = new ShareFetchCall(request, shares.GetShard(message.GroupId!), partitions, message, traffic)
        {
            Budget = new FetchBudget(
                request.IsThrottledFetch ? 0 : message.MaxRecords,
                Math.Min(message.MaxBytes, maxFetchBytes),
                message.BatchSize,
                IsExact: message.ShareAcquireMode == RecordLimitMode
            ),
            MaxWaitMs = request.IsInterrupted ? 0 : Math.Max(0, message.MaxWaitMs),
            MinBytes = Math.Min(message.MinBytes, Math.Min(message.MaxBytes, maxFetchBytes)),
            Client = message.ShareSessionEpoch == ShareCall.OpeningEpoch ? request.IdentifyClient() : ClientIdentity.Broker,
            Changes = (added, message.ForgottenTopicsData is [] ? [] : ListForgotten(message)),
        };
        foreach (var topic in message.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                added.Add((topic.TopicId, partition.PartitionIndex));
                foreach (var batch in partition.AcknowledgementBatches)
                {
                    var part = call.GetPart(topic.TopicId, partition.PartitionIndex);
                    ShareRequest.AddBatch(part, batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes, message.IsRenewAck);
                }
            }
        }

        if (message.ShareSessionEpoch == ShareCall.OpeningEpoch)
        {
            WatchConnection(request.Connection);
        }

        call.Submit();
    }

    private static List<(Uuid, int)> ListForgotten(ShareFetchRequest message) =>
        [.. message.ForgottenTopicsData.SelectMany(topic => topic.Partitions, (topic, partition) => (topic.TopicId, partition))];

    private void WatchConnection(Connection connection) => connection.OnDisconnected ??= () => shares.OnDisconnected(connection);

    private ShareError Validate(ShareFetchRequest message) =>
        ShareRequest.Validate(shares, message.GroupId, message.MemberId) is { Code: not ErrorCode.None } error ? error
        : message.IsRenewAck && message is not { MaxBytes: 0, MinBytes: 0, MaxRecords: 0, MaxWaitMs: 0 } ? new(ErrorCode.InvalidRequest)
        : default;
}
