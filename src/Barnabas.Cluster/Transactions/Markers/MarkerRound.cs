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
    private IReadOnlyList<TopicPartition> _left;
    private bool _isCancelled, _isReported;

    public MarkerRound(TransactionCoordinator coordinator, string id, TransactionValue prepared)
    {
        _coordinator = coordinator;
        _id = id;
        _prepared = prepared;
        _left = prepared.Partitions.All;
    }

    /// <summary>Writes the remaining markers, and retries failures later. The prepare record must be committed.</summary>
    public void Write()
    {
        if (_left.Count == 0)
        {
            _coordinator.SubmitLater(new CompleteChore(_coordinator, _id, _prepared, this));
            return;
        }

        var order = new MarkerOrder(
            _prepared.ProducerId, _prepared.Epoch, _prepared.State == TransactionState.PrepareCommit, _prepared.ClientVersion,
            _coordinator.World.CoordinatorEpoch(), _left);
        _coordinator.World.WriteMarkers(order, outcome => _coordinator.Loop.Post(new ActionTask(() => Take(outcome))));
    }

    /// <summary>Schedules a retry after a marker or the completion record could not be written.</summary>
    public void TryLater() => _coordinator.Loop.Timers.Set(this, _coordinator.Loop.DueIn(RetryMs));

    /// <summary>Stops when the coordinator is unloaded. Its successor resumes from the log.</summary>
    public void Cancel()
    {
        _isCancelled = true;
        _coordinator.Loop.Timers.Cancel(this);
    }

    /// <inheritdoc/>
    public override void Fire() => Write();

    private void Take(MarkerOutcome outcome)
    {
        if (_isCancelled)
        {
            return;
        }

        var left = new List<TopicPartition>();
        foreach (var (partition, error) in outcome.Failed)
        {
            // That log already has a higher producer epoch, so the transaction has already ended there.
            if (error != ErrorCode.InvalidProducerEpoch)
            {
                left.Add(partition);
            }

            if (error is ErrorCode.InvalidProducerEpoch or ErrorCode.TransactionCoordinatorFenced)
            {
                Report(partition, error);
            }
        }

        _left = left;
        if (left.Count > 0)
        {
            TryLater();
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
            _coordinator.World.Report(
                $"{partition} rejected the marker of transaction {_id} (producer {_prepared.ProducerId}, epoch {_prepared.Epoch}): "
                + error.ProtocolName());
        }
    }
}
