using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

using PartitionResult = WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult;

/// <summary>
/// Writes a transaction's commit or abort marker to the partitions that this broker leads, and responds to the coordinator when the markers
/// are replicated.
/// </summary>
/// <param name="partitions">Resolves partitions.</param>
/// <param name="clock">Read once per request.</param>
internal sealed class WriteTxnMarkersHandler(PartitionFinder partitions, IClock clock)
    : MessageHandler<WriteTxnMarkersRequest>(ApiKey.WriteTxnMarkers)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, WriteTxnMarkersRequest message)
    {
        request.ExemptFromQuotas();
        var response = new WriteTxnMarkersResponse();
        var markers = new MarkerAppend<PartitionResult>(
            (result, error) => result.ErrorCode = error,
            () => request.Complete(response),
            request.MarkApplied
        );
        var nowMs = clock.WallMs;

        // As in Kafka, the markers of one producer share a result, and the last marker of a partition determines its error.
        foreach (var producer in message.Markers.GroupBy(marker => marker.ProducerId))
        {
            var result = new WriteTxnMarkersResponse.WritableTxnMarkerResult { ProducerId = producer.Key };
            foreach (var marker in producer)
            {
                Write(marker, result, markers, nowMs);
            }

            if (result.Topics.Count > 0)
            {
                response.Markers.Add(result);
            }
        }

        markers.Post();
    }

    private void Write(
        WriteTxnMarkersRequest.WritableTxnMarker marker,
        WriteTxnMarkersResponse.WritableTxnMarkerResult outcome,
        MarkerAppend<PartitionResult> markers,
        long nowMs
    )
    {
        // Kafka fails to build a batch with negative values, and has no specific error code for that.
        var isWritable = marker is { ProducerId: >= 0, ProducerEpoch: >= 0, TransactionVersion: >= 0 };
        var batch = isWritable ? CreateBatch(marker, nowMs) : [];
        foreach (var topic in marker.Topics)
        {
            foreach (var index in topic.PartitionIndexes)
            {
                var result = GetOrAddResult(outcome, topic.Name, index);
                var error = partitions.FindLeader(topic.Name, index, PartitionFinder.AnyEpoch, out var replica);
                result.ErrorCode = error == ErrorCode.None && !isWritable ? ErrorCode.UnknownServerError : error;
                if (result.ErrorCode == ErrorCode.None)
                {
                    markers.Add(result, replica, batch, marker.TransactionResult, marker.TransactionVersion);
                }
            }
        }
    }

    private static byte[] CreateBatch(WriteTxnMarkersRequest.WritableTxnMarker marker, long nowMs)
    {
        using var bytes = MarkerBatch.Create(
            marker.ProducerId,
            marker.ProducerEpoch,
            marker.TransactionResult,
            marker.CoordinatorEpoch,
            nowMs
        );
        return bytes.Written.ToArray();
    }

    private static PartitionResult GetOrAddResult(WriteTxnMarkersResponse.WritableTxnMarkerResult outcome, string topic, int partition)
    {
        var topics = outcome.Topics.Find(t => t.Name == topic);
        if (topics is null)
        {
            topics = new() { Name = topic };
            outcome.Topics.Add(topics);
        }

        var result = topics.Partitions.Find(p => p.PartitionIndex == partition);
        if (result is null)
        {
            result = new() { PartitionIndex = partition };
            topics.Partitions.Add(result);
        }

        return result;
    }
}
