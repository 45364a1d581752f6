using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>Fails records that exceed the delivery timeout. Owned by the client's loop.</summary>
internal sealed class DeliveryTimeoutMonitor
{
    private readonly BatchSender _sender;
    private readonly Func<IEnumerable<PartitionQueue>> _queues;
    private readonly LoopTimer _timer;

    public DeliveryTimeoutMonitor(BatchSender sender, Func<IEnumerable<PartitionQueue>> queues)
    {
        _sender = sender;
        _queues = queues;
        _timer = new LoopTimer(sender.Core.Loop, CheckTimeouts);
    }

    /// <summary>Starts the periodic check, unless it is running.</summary>
    public void Start()
    {
        if (!_timer.IsSet)
        {
            _timer.Set(Math.Clamp(_sender.Settings.DeliveryTimeoutMs / 20, 5, 1000));
        }
    }

    /// <summary>Fails the batches that were opened at or before a time, and returns their number of records.</summary>
    /// <param name="openedUs">The time, in monotonic microseconds.</param>
    /// <param name="createFailure">Creates the failure for a batch.</param>
    /// <param name="includeInFlight">Whether to include batches that are in flight.</param>
    public int Expire(long openedUs, Func<OutgoingBatch, CallFailure> createFailure, bool includeInFlight = true)
    {
        var records = 0;
        foreach (var queue in _queues())
        {
            queue.CloseOlder(openedUs);
            foreach (
                var batch in (includeInFlight ? queue.InFlight : [])
                    .Concat(queue.Waiting)
                    .Where(batch => !batch.IsCompleted && batch.OpenedUs <= openedUs)
                    .ToArray()
            )
            {
                queue.Waiting.Remove(batch);
                records += batch.Count;
                _sender.Finish(queue, batch, -1, createFailure(batch));
            }
        }

        return records;
    }

    private void CheckTimeouts()
    {
        var timeoutMs = _sender.Settings.DeliveryTimeoutMs;
        Expire(_sender.Core.Loop.NowUs - (timeoutMs * 1000), batch => new CallFailure(
            ErrorCode.RequestTimedOut,
            batch.LastFailure is { } last ? $"not written in {timeoutMs} ms: {last.Message}"
                : batch.Attempts > 0 ? $"not acknowledged in {timeoutMs} ms"
                : $"not sent in {timeoutMs} ms: the partition has no leader, or its broker is slower than this producer",
            batch.LastFailure?.Cause
        ));
        if (_sender.Unfinished > 0)
        {
            Start();
        }
    }
}
