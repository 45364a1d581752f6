using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing;

/// <summary>
/// Applies the outcome of a Produce request to its batches, which are completed, retried, split or failed. Owned by the client's loop.
/// </summary>
internal sealed class BatchJudge(Sender sender)
{
    /// <summary>Handles all batches of a request that is no longer in flight.</summary>
    public void Judge(ProduceCall call)
    {
        if (call.Fault is { } fault)
        {
            foreach (var (queue, batch) in call.Batches)
            {
                // An unsent attempt does not count, and the connection's own backoff applies to it.
                batch.Attempts -= call.WasSent ? 0 : 1;
                batch.MayBeWritten |= call.WasSent;
                Fail(queue, batch, fault with { Text = $"{call.Connection.Broker}: {fault.Text}" }, rests: call.WasSent && !fault.IsPlanned);
            }

            sender.Core.Metadata.Refresh();
            return;
        }

        var answers = Answers(call.Response);
        foreach (var (queue, batch) in call.Batches)
        {
            if (!call.HasAnswer)
            {
                Finish(queue, batch, -1, null);
            }
            else if (answers.TryGetValue((queue.Topic, queue.Index), out var answer))
            {
                Judge(queue, batch, answer);
            }
            else
            {
                batch.MayBeWritten = true;
                Fail(queue, batch, new CallFault(ErrorCode.UnknownServerError, "the broker's response does not contain the partition"), rests: true);
            }
        }
    }

    private static Dictionary<(string, int), ProduceResponse.PartitionProduceResponse> Answers(ProduceResponse? response)
    {
        var answers = new Dictionary<(string, int), ProduceResponse.PartitionProduceResponse>();
        foreach (var topic in response?.Responses ?? [])
        {
            foreach (var partition in topic.PartitionResponses ?? [])
            {
                answers[(topic.Name, partition.Index)] = partition;
            }
        }

        return answers;
    }

    private void Judge(PartitionQueue queue, Batch batch, ProduceResponse.PartitionProduceResponse answer)
    {
        switch (answer.ErrorCode)
        {
            case ErrorCode.None:
                queue.Order.Confirm(batch);
                Finish(queue, batch, answer.BaseOffset, null);
                return;
            case ErrorCode.DuplicateSequenceNumber:
                queue.Order.Confirm(batch);
                Finish(queue, batch, -1, null); // An earlier attempt was written, and the broker no longer knows its offset.
                return;
            case ErrorCode.MessageTooLarge when batch.Count > 1 && !batch.IsOver:
                BatchSplitter.Split(sender, queue, batch);
                return;
        }

        batch.MayBeWritten |= MayFollowAppend(answer.ErrorCode);
        var fault = new CallFault(answer.ErrorCode, $"{queue.Topic}-{queue.Index}: {Describe(batch, answer)}");
        if (answer.ErrorCode is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch
            && sender.Settings.IsIdempotent)
        {
            if (sender.Transactions is { } transactions && (queue.IsFirst(batch) || answer.ErrorCode == ErrorCode.InvalidProducerEpoch))
            {
                // Either a missing batch belonged to the transaction, or this producer was fenced.
                Finish(queue, batch, -1, transactions.Explain(fault));
                return;
            }

            // An earlier batch is missing. If it is still pending, this batch is simply retried after it.
            if (queue.IsFirst(batch) && !batch.IsOver)
            {
                queue.Order.Miss();
                if (queue.Order.IsWornOut)
                {
                    sender.Identity.Forget();
                }
            }

            Repeat(queue, batch, fault, rests: false);
            return;
        }

        if (answer.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition or ErrorCode.FencedLeaderEpoch
            or ErrorCode.KafkaStorageError or ErrorCode.LeaderNotAvailable)
        {
            sender.Core.Metadata.Refresh();
        }

        Fail(queue, batch, fault, rests: true);
    }

    /// <summary>
    /// Whether the batch may have been appended despite the error. A leader can lose its leadership, its replicas or its disk between the
    /// append and the response.
    /// </summary>
    private static bool MayFollowAppend(ErrorCode error) => error == ErrorCode.UnknownServerError
        || (error.IsRetriable() && error is not (ErrorCode.NotEnoughReplicas or ErrorCode.CorruptMessage));

    private string Describe(Batch batch, ProduceResponse.PartitionProduceResponse answer)
    {
        if (answer.ErrorCode == ErrorCode.MessageTooLarge)
        {
            return $"MESSAGE_TOO_LARGE: a record of {batch.Length} bytes, {batch.SentBytes} as {sender.Settings.Compression} on the wire, is above "
                + "max.message.bytes of the topic or message.max.bytes of the broker";
        }

        var text = answer.ErrorCode.ProtocolName() + (answer.ErrorMessage is { } message ? $": {message}" : "");
        return answer.RecordErrors is [var first, ..]
            ? $"{text} (record {first.BatchIndex} of {batch.Count}: {first.BatchIndexErrorMessage})"
            : text;
    }

    private void Fail(PartitionQueue queue, Batch batch, CallFault fault, bool rests)
    {
        if (fault.Error.IsRetriable())
        {
            Repeat(queue, batch, fault, rests);
        }
        else
        {
            Finish(queue, batch, -1, fault);
        }
    }

    private void Repeat(PartitionQueue queue, Batch batch, CallFault fault, bool rests)
    {
        if (batch.Attempts > sender.Settings.MaxRetries)
        {
            Finish(queue, batch, -1,
                fault with { Text = $"{fault.Text}; not sent again, because retries is {sender.Settings.MaxRetries}" });
        }
        else if (!batch.IsOver)
        {
            batch.LastFault = fault;
            batch.RestsUntilUs = rests ? sender.Core.Loop.DueIn(sender.Core.RestMs(batch.Attempts)) : 0;
            queue.PutBack(batch);
        }
    }

    /// <summary>Completes a batch, unless its delivery timeout has already failed it.</summary>
    private void Finish(PartitionQueue queue, Batch batch, long baseOffset, CallFault? fault)
    {
        if (!batch.IsOver)
        {
            sender.Finish(queue, batch, baseOffset, fault);
        }
    }
}
