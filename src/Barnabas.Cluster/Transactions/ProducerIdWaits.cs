using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions;

/// <summary>A request that needs a new producer ID before it can be decided. Owned by the coordinator's loop.</summary>
internal interface INeedsProducerId
{
    /// <summary>The allocated producer ID, or -1.</summary>
    long AllocatedProducerId { get; set; }
}

/// <summary>The requests that wait for a new producer ID. Owned by the coordinator's loop.</summary>
internal sealed class ProducerIdWaits
{
    private readonly HashSet<Operation<TransactionCoordinator, TransactionRecord>> _waiting = [];

    /// <summary>Allocates a producer ID and then submits the operation again. The operation must be deferred.</summary>
    public void Allocate<TOperation>(TransactionCoordinator coordinator, TOperation operation)
        where TOperation : Operation<TransactionCoordinator, TransactionRecord>, INeedsProducerId
    {
        _waiting.Add(operation);
        coordinator.Dependencies.NewProducerId(
            (error, id) =>
                coordinator.Loop.Post(
                    new ActionTask(() =>
                    {
                        _waiting.Remove(operation);
                        if (operation.IsFinished)
                        {
                            return;
                        }

                        operation.AllocatedProducerId = id;
                        if (error == ErrorCode.None)
                        {
                            coordinator.Dependencies.Submit(operation);
                        }
                        else
                        {
                            operation.Finish(error);
                        }
                    })
                )
        );
    }

    /// <summary>Fails all waiting requests.</summary>
    public void Fail(ErrorCode error)
    {
        foreach (var operation in _waiting)
        {
            operation.Finish(error);
        }

        _waiting.Clear();
    }
}
