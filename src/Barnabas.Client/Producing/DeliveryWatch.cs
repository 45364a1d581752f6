using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>Fails records that exceed the delivery timeout. Owned by the client's loop.</summary>
internal sealed class DeliveryWatch
{
    private readonly Sender _sender;
    private readonly Func<IEnumerable<PartitionQueue>> _queues;
    private readonly LoopTimer _next;

    public DeliveryWatch(Sender sender, Func<IEnumerable<PartitionQueue>> queues)
    {
        _sender = sender;
        _queues = queues;
        _next = new LoopTimer(sender.Core.Loop, Look);
    }

    /// <summary>Starts the periodic check, unless it is running.</summary>
    public void Begin()
    {
        if (!_next.IsSet)
        {
            _next.Set(Math.Clamp(_sender.Settings.DeliveryTimeoutMs / 20, 5, 1000));
        }
    }

    /// <summary>Fails the batches that were opened at or before a time, and returns their number of records.</summary>
    /// <param name="openedUs">The time, in monotonic microseconds.</param>
    /// <param name="why">Creates the failure for a batch.</param>
    /// <param name="alsoOut">Whether to include batches that are in flight.</param>
    public int GiveUp(long openedUs, Func<Batch, CallFault> why, bool alsoOut = true)
    {
        var records = 0;
        foreach (var queue in _queues())
        {
            queue.CloseOlder(openedUs);
            foreach (var batch in (alsoOut ? queue.Out : []).Concat(queue.Waiting).Where(batch => !batch.IsOver && batch.OpenedUs <= openedUs).ToArray())
            {
                queue.Waiting.Remove(batch);
                records += batch.Count;
                _sender.Finish(queue, batch, -1, why(batch));
            }
        }

        return records;
    }

    private void Look()
    {
        var limitMs = _sender.Settings.DeliveryTimeoutMs;
        GiveUp(_sender.Core.Loop.NowUs - (limitMs * 1000), batch => new CallFault(
            ErrorCode.RequestTimedOut,
            batch.LastFault is { } last ? $"not written in {limitMs} ms: {last.Text}"
                : batch.Attempts > 0 ? $"not acknowledged in {limitMs} ms"
                : $"not sent in {limitMs} ms: the partition has no leader, or its broker is slower than this producer",
            batch.LastFault?.Cause));
        if (_sender.Unfinished > 0)
        {
            Begin();
        }
    }
}
