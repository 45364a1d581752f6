using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing;

/// <summary>What an answer, or none, means for the batches of a request: written, again, in parts, or lost. Owned by the client's loop.</summary>
internal sealed class BatchJudge(Sender sender)
{
    /// <summary>Judges all batches of a request, which are no longer out.</summary>
    public void Judge(ProduceCall call)
    {
        if (call.Fault is { } fault)
        {
            foreach (var (queue, batch) in call.Batches)
            {
                // What was never sent does not count: the rest after a fault is that of the connection.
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
                Fail(queue, batch, new CallFault(ErrorCode.UnknownServerError, "the broker's answer says nothing of the partition"), rests: true);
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
                Finish(queue, batch, -1, null); // an earlier attempt was written, so long ago that the broker forgot where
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
                // What is missing was part of the transaction, or somebody else has begun the next one.
                Finish(queue, batch, -1, transactions.Explain(fault));
                return;
            }

            // Refused because one before it is missing. Where that one is still on its way, this one only goes again behind it.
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

    /// <summary>A leader can lose its leadership, its replicas or its disk between the append and the response.</summary>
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

    /// <summary>One that took too long has its result already, whatever became of it.</summary>
    private void Finish(PartitionQueue queue, Batch batch, long baseOffset, CallFault? fault)
    {
        if (!batch.IsOver)
        {
            sender.Finish(queue, batch, baseOffset, fault);
        }
    }
}
