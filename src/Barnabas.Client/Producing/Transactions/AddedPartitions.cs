using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing.Transactions;

/// <summary>
/// Adds partitions to a transaction with AddPartitionsToTxn, for clusters below transaction version 2. Owned by the client's loop.
/// </summary>
internal sealed class AddedPartitions(BatchSender sender, TransactionManager manager)
{
    private const short LastVersionForClients = 3;
    private readonly HashSet<PartitionQueue> _added = [],
        _pending = [];
    private readonly List<Action> _onIdle = [];
    private bool _isInFlight;

    /// <summary>Resets the state for a new transaction.</summary>
    public void Clear()
    {
        _added.Clear();
        _pending.Clear();
    }

    /// <summary>
    /// Whether the partition is already in the transaction. If not, starts adding the partition, and schedules its queue when that
    /// completes.
    /// </summary>
    public bool Contains(PartitionQueue queue)
    {
        if (_added.Contains(queue))
        {
            return true;
        }

        _pending.Add(queue);
        if (!_isInFlight)
        {
            SendRequest();
        }

        return false;
    }

    /// <summary>
    /// Calls back when no AddPartitionsToTxn request is in flight. If one reached the coordinator after EndTxn, it would begin another
    /// transaction.
    /// </summary>
    public void WhenIdle(Action callback)
    {
        _pending.Clear();
        if (_isInFlight)
        {
            _onIdle.Add(callback);
        }
        else
        {
            callback();
        }
    }

    private void SendRequest()
    {
        PartitionQueue[] partitions = [.. _pending];
        _pending.Clear();
        _isInFlight = true;
        manager.HasBegun = true;
        var producerId = sender.Identity.ProducerId;
        var epoch = sender.Identity.Epoch;
        new RetryingRequest<AddPartitionsToTxnResponse>
        {
            Target = manager.Coordinator,
            MaxVersion = LastVersionForClients,
            CreateRequest = _ => new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = manager.Id,
                V3AndBelowProducerId = producerId,
                V3AndBelowProducerEpoch = epoch,
                V3AndBelowTopics =
                [
                    .. partitions
                        .GroupBy(queue => queue.Topic)
                        .Select(topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
                        {
                            Name = topic.Key,
                            Partitions = [.. topic.Select(queue => queue.Index)],
                        }),
                ],
            },
            GetError = GetMostSevereError,
            OnCompleted = (_, failure) => OnResponse(partitions, failure),
        }.Start(sender.Core, sender.Settings.MaxBlockMs);
    }

    private static ErrorCode GetMostSevereError(AddPartitionsToTxnResponse response) =>
        (response.ResultsByTopicV3AndBelow ?? [])
            .SelectMany(topic => topic.ResultsByPartition ?? [])
            .Select(partition => partition.PartitionErrorCode)
            .OrderBy(error =>
                error is ErrorCode.None or ErrorCode.OperationNotAttempted ? 2
                : error.IsRetriable() ? 1
                : 0
            )
            .FirstOrDefault();

    private void OnResponse(PartitionQueue[] partitions, CallFailure? failure)
    {
        _isInFlight = false;
        if (failure is null)
        {
            _added.UnionWith(partitions);
            Array.ForEach(partitions, sender.Schedule);
        }
        else
        {
            sender.FailQueued(partitions, manager.Explain(failure));
        }

        if (_isInFlight)
        {
            return;
        }

        if (_pending.Count > 0)
        {
            SendRequest();
            return;
        }

        Action[] callbacks = [.. _onIdle];
        _onIdle.Clear();
        Array.ForEach(callbacks, callback => callback());
    }
}
