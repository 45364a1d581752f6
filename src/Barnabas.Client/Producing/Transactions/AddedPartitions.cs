using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing.Transactions;

/// <summary>
/// Adds partitions to a transaction with AddPartitionsToTxn, for clusters below transaction version 2. Owned by the client's loop.
/// </summary>
internal sealed class AddedPartitions(Sender sender, TransactionManager manager)
{
    private const short LastVersionForClients = 3;
    private readonly HashSet<PartitionQueue> _added = [], _wanted = [];
    private readonly List<Action> _whenTold = [];
    private bool _isAsking;

    /// <summary>Resets the state for a new transaction.</summary>
    public void Clear()
    {
        _added.Clear();
        _wanted.Clear();
    }

    /// <summary>Whether the partition has been added. If not, it is added, and its queue is scheduled afterwards.</summary>
    public bool Contains(PartitionQueue queue)
    {
        if (_added.Contains(queue))
        {
            return true;
        }

        _wanted.Add(queue);
        if (!_isAsking)
        {
            Tell();
        }

        return false;
    }

    /// <summary>
    /// Calls back when no request is in flight. One that reached the coordinator after EndTxn would begin another transaction.
    /// </summary>
    public void WhenTold(Action then)
    {
        _wanted.Clear();
        if (_isAsking)
        {
            _whenTold.Add(then);
        }
        else
        {
            then();
        }
    }

    private void Tell()
    {
        PartitionQueue[] told = [.. _wanted];
        _wanted.Clear();
        _isAsking = true;
        manager.HasBegun = true;
        var (producerId, epoch) = (sender.Identity.ProducerId, sender.Identity.Epoch);
        new Ask<AddPartitionsToTxnResponse>
        {
            Target = manager.Coordinator,
            HighestVersion = LastVersionForClients,
            Request = _ => new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = manager.Id, V3AndBelowProducerId = producerId, V3AndBelowProducerEpoch = epoch,
                V3AndBelowTopics =
                [
                    .. told.GroupBy(queue => queue.Topic).Select(topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
                    {
                        Name = topic.Key, Partitions = [.. topic.Select(queue => queue.Index)],
                    }),
                ],
            },
            Judge = Worst,
            Done = (_, fault) => Told(told, fault),
        }.Start(sender.Core, sender.Settings.MaxBlockMs);
    }

    private static ErrorCode Worst(AddPartitionsToTxnResponse response) =>
        (response.ResultsByTopicV3AndBelow ?? []).SelectMany(topic => topic.ResultsByPartition ?? [])
            .Select(partition => partition.PartitionErrorCode)
            .OrderBy(error => error is ErrorCode.None or ErrorCode.OperationNotAttempted ? 2 : error.IsRetriable() ? 1 : 0)
            .FirstOrDefault();

    private void Told(PartitionQueue[] told, CallFault? fault)
    {
        _isAsking = false;
        if (fault is null)
        {
            _added.UnionWith(told);
            Array.ForEach(told, sender.Consider);
        }
        else
        {
            sender.Refuse(told, manager.Explain(fault));
        }

        if (_isAsking)
        {
            return;
        }

        if (_wanted.Count > 0)
        {
            Tell();
            return;
        }

        Action[] whenTold = [.. _whenTold];
        _whenTold.Clear();
        Array.ForEach(whenTold, then => then());
    }
}
