using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>Gives up records that could not be written in the time that they have. Owned by the client's loop.</summary>
internal sealed class DeliveryWatch
{
    private readonly Sender _sender;
    private readonly Func<IEnumerable<PartitionQueue>> _queues;
    private readonly LoopTimer _next;

    /// <summary>Watches nothing until there is something.</summary>
    public DeliveryWatch(Sender sender, Func<IEnumerable<PartitionQueue>> queues)
    {
        _sender = sender;
        _queues = queues;
        _next = new LoopTimer(sender.Core.Loop, Look);
    }

    /// <summary>There is something to watch.</summary>
    public void Begin()
    {
        if (!_next.IsSet)
        {
            _next.Set(Math.Clamp(_sender.Settings.DeliveryTimeoutMs / 20, 5, 1000));
        }
    }

    /// <summary>Ends all that came before a time, whether it waits or is out. Returns how many records that were.</summary>
    /// <param name="openedUs">The time, monotonic microseconds.</param>
    /// <param name="why">What their senders are told.</param>
    /// <param name="alsoOut">False to leave alone what a broker may be writing.</param>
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
