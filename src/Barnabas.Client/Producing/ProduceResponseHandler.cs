using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Producing;

/// <summary>
/// Applies the outcome of a Produce request to its batches, which are completed, retried, split or failed. Owned by the client's loop.
/// </summary>
internal sealed class ProduceResponseHandler(BatchSender sender)
{
    /// <summary>Handles all batches of a request that is no longer in flight.</summary>
    public void Handle(ProduceCall call)
    {
        if (call.Failure is { } failure)
        {
            foreach (var (queue, batch) in call.Batches)
            {
                // An unsent attempt does not count, and the connection's own backoff applies to it.
                batch.Attempts -= call.WasSent ? 0 : 1;
                batch.MayBeWritten |= call.WasSent;
                Fail(
                    queue,
                    batch,
                    failure with
                    {
                        Message = $"{call.Connection.Broker}: {failure.Message}",
                    },
                    backOff: call.WasSent && !failure.IsExpected
                );
            }

            sender.Core.Metadata.Refresh();
            return;
        }

        var results = IndexByPartition(call.Response);
        foreach (var (queue, batch) in call.Batches)
        {
            if (!call.ExpectsResponse)
            {
                Finish(queue, batch, -1, null);
            }
            else if (results.TryGetValue((queue.Topic, queue.Index), out var result))
            {
                Handle(queue, batch, result);
            }
            else
            {
                batch.MayBeWritten = true;
                Fail(
                    queue,
                    batch,
                    new CallFailure(ErrorCode.UnknownServerError, "the broker's response does not contain the partition"),
                    backOff: true
                );
            }
        }
    }

    private static Dictionary<(string, int), ProduceResponse.PartitionProduceResponse> IndexByPartition(ProduceResponse? response)
    {
        var results = new Dictionary<(string, int), ProduceResponse.PartitionProduceResponse>();
        foreach (var topic in response?.Responses ?? [])
        {
            foreach (var partition in topic.PartitionResponses ?? [])
            {
                results[(topic.Name, partition.Index)] = partition;
            }
        }

        return results;
    }

    private void Handle(PartitionQueue queue, OutgoingBatch batch, ProduceResponse.PartitionProduceResponse result)
    {
        switch (result.ErrorCode)
        {
            case ErrorCode.None:
                queue.Sequence.Confirm(batch);
                Finish(queue, batch, result.BaseOffset, null);
                return;
            case ErrorCode.DuplicateSequenceNumber:
                queue.Sequence.Confirm(batch);
                Finish(queue, batch, -1, null); // An earlier attempt was written, and the broker no longer knows its offset.
                return;
            case ErrorCode.MessageTooLarge when batch.Count > 1 && !batch.IsCompleted:
                BatchSplitter.Split(sender, queue, batch);
                return;
            case ErrorCode.MessageTooLarge when sender.Settings.CompressesOversizedRecords && !batch.IsOversized:
                var tooLarge = new CallFailure(result.ErrorCode, $"{queue.Topic}-{queue.Index}: {Describe(batch, result)}");
                batch.IsOversized = true;
                Retry(queue, batch, tooLarge, backOff: false);
                return;
        }

        batch.MayBeWritten |= MayFollowAppend(result.ErrorCode);
        var failure = new CallFailure(result.ErrorCode, $"{queue.Topic}-{queue.Index}: {Describe(batch, result)}");
        if (
            result.ErrorCode is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch
            && sender.Settings.IsIdempotent
        )
        {
            if (sender.Transactions is { } transactions && (queue.IsFirst(batch) || result.ErrorCode == ErrorCode.InvalidProducerEpoch))
            {
                // A transaction cannot continue after a sequence gap or after its producer was fenced.
                Finish(queue, batch, -1, transactions.Explain(failure));
                return;
            }

            // An earlier batch is missing. If it is still pending, this batch is simply retried after it.
            if (queue.IsFirst(batch) && !batch.IsCompleted)
            {
                queue.Sequence.MarkGap();
                if (queue.Sequence.IsEpochExhausted)
                {
                    sender.Identity.Reset();
                }
            }

            Retry(queue, batch, failure, backOff: false);
            return;
        }

        if (
            result.ErrorCode
            is ErrorCode.NotLeaderOrFollower
                or ErrorCode.UnknownTopicOrPartition
                or ErrorCode.FencedLeaderEpoch
                or ErrorCode.KafkaStorageError
                or ErrorCode.LeaderNotAvailable
        )
        {
            sender.Core.Metadata.Refresh();
        }

        Fail(queue, batch, failure, backOff: true);
    }

    /// <summary>
    /// Whether the batch may have been appended despite the error. A leader can lose its leadership, its replicas or its disk between the
    /// append and the response.
    /// </summary>
    private static bool MayFollowAppend(ErrorCode error) =>
        error == ErrorCode.UnknownServerError
        || (error.IsRetriable() && error is not (ErrorCode.NotEnoughReplicas or ErrorCode.CorruptMessage));

    private string Describe(OutgoingBatch batch, ProduceResponse.PartitionProduceResponse result)
    {
        if (result.ErrorCode == ErrorCode.MessageTooLarge)
        {
            var codec = batch.IsOversized ? CompressionType.Zstd : sender.Settings.Compression;
            return $"MESSAGE_TOO_LARGE: a record of {batch.Length} bytes "
                + $"({batch.SentBytes} bytes as a batch with compression {codec}) exceeds "
                + "max.message.bytes of the topic or message.max.bytes of the broker";
        }

        // For rejected records, the broker's message only repeats their errors.
        var isRepeated =
            result.RecordErrors is [{ BatchIndexErrorMessage: { } reason }, ..]
            && result.ErrorMessage?.Contains(reason, StringComparison.Ordinal) == true;
        var text = result.ErrorCode.ProtocolName() + (!isRepeated && result.ErrorMessage is { } message ? $": {message}" : "");
        return result.RecordErrors is [var first, ..]
            ? $"{text} (record {first.BatchIndex} of {batch.Count}: {first.BatchIndexErrorMessage})"
            : text;
    }

    private void Fail(PartitionQueue queue, OutgoingBatch batch, CallFailure failure, bool backOff)
    {
        if (failure.Error.IsRetriable())
        {
            Retry(queue, batch, failure, backOff);
        }
        else
        {
            Finish(queue, batch, -1, failure);
        }
    }

    private void Retry(PartitionQueue queue, OutgoingBatch batch, CallFailure failure, bool backOff)
    {
        if (batch.Attempts > sender.Settings.MaxRetries)
        {
            Finish(
                queue,
                batch,
                -1,
                failure with
                {
                    Message = $"{failure.Message}; not sent again, because retries is {sender.Settings.MaxRetries}",
                }
            );
        }
        else if (!batch.IsCompleted)
        {
            batch.LastFailure = failure;
            batch.BackoffUntilUs = backOff ? sender.Core.Loop.DueIn(sender.Core.GetRetryBackoffMs(batch.Attempts)) : 0;
            queue.Requeue(batch);
        }
    }

    /// <summary>Completes a batch, unless its delivery timeout has already failed it.</summary>
    private void Finish(PartitionQueue queue, OutgoingBatch batch, long baseOffset, CallFailure? failure)
    {
        if (!batch.IsCompleted)
        {
            sender.Finish(queue, batch, baseOffset, failure);
        }
    }
}
