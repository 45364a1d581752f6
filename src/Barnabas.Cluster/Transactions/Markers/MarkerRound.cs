using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Transactions.InternalOperations;
using Barnabas.Log;

namespace Barnabas.Cluster.Transactions.Markers;

/// <summary>
/// Finishes one prepared transaction: writes its markers, retries failures, and then records the completion. Owned by the coordinator's
/// loop.
/// </summary>
internal sealed class MarkerRound : TimerEntry
{
    private const int RetryMs = 100;

    private readonly TransactionCoordinator _coordinator;
    private readonly string _id;
    private readonly TransactionValue _prepared;
    private IReadOnlyList<TopicPartition> _remaining;
    private bool _isCancelled,
        _isReported;

    public MarkerRound(TransactionCoordinator coordinator, string id, TransactionValue prepared)
    {
        _coordinator = coordinator;
        _id = id;
        _prepared = prepared;
        _remaining = prepared.Partitions.All;
    }

    /// <summary>Writes the remaining markers, and retries failures later. The prepare record must be committed.</summary>
    public void Write()
    {
        if (_remaining.Count == 0)
        {
            _coordinator.SubmitLater(new CompleteTransactionOperation(_coordinator, _id, _prepared, this));
            return;
        }

        var request = new MarkerRequest(
            _prepared.ProducerId,
            _prepared.Epoch,
            _prepared.State == TransactionState.PrepareCommit,
            _prepared.ClientVersion,
            _coordinator.Dependencies.CoordinatorEpoch(),
            _remaining
        );
        _coordinator.Dependencies.WriteMarkers(request, result => _coordinator.Loop.Post(new ActionTask(() => OnResult(result))));
    }

    /// <summary>Schedules a retry after a marker or the completion record could not be written.</summary>
    public void ScheduleRetry() => _coordinator.Loop.Timers.Set(this, _coordinator.Loop.DueIn(RetryMs));

    /// <summary>Stops when the coordinator is unloaded. Its successor resumes from the log.</summary>
    public void Cancel()
    {
        _isCancelled = true;
        _coordinator.Loop.Timers.Cancel(this);
    }

    /// <inheritdoc/>
    public override void Fire() => Write();

    private void OnResult(MarkerResult result)
    {
        if (_isCancelled)
        {
            return;
        }

        var remaining = new List<TopicPartition>();
        foreach (var (partition, error) in result.Failed)
        {
            // INVALID_PRODUCER_EPOCH means that the partition has a higher producer epoch, so the transaction has already ended there.
            if (error != ErrorCode.InvalidProducerEpoch)
            {
                remaining.Add(partition);
            }

            if (error is ErrorCode.InvalidProducerEpoch or ErrorCode.TransactionCoordinatorFenced)
            {
                Report(partition, error);
            }
        }

        _remaining = remaining;
        if (remaining.Count > 0)
        {
            ScheduleRetry();
        }
        else
        {
            Write();
        }
    }

    private void Report(TopicPartition partition, ErrorCode error)
    {
        if (!_isReported)
        {
            _isReported = true;
            _coordinator.Dependencies.Report(
                $"{partition} rejected the marker of transaction {_id} (producer {_prepared.ProducerId}, epoch {_prepared.Epoch}): "
                    + error.ProtocolName()
            );
        }
    }
}
