using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>Queues fetched data for the read loop in arrival order, and parks that of throttled runs. Owned by the client's loop.</summary>
internal sealed class FetchBuffer(Fetcher fetcher, ParkedFetches parked)
{
    private readonly LinkedList<CompletedFetch> _ready = [];
    private FetchWaiter? _waiting;

    /// <summary>The data that the read loop currently holds, or null.</summary>
    public CompletedFetch? Current { get; private set; }

    /// <summary>Whether the read loop is waiting for data, and so is not processing a record.</summary>
    public bool HasWaiter => _waiting is not null;

    /// <summary>Whether data of a run is queued or being read.</summary>
    public bool Has(PartitionRun run) =>
        ReferenceEquals(Current?.Run, run) || parked.Has(run) || _ready.Any(fetched => ReferenceEquals(fetched.Run, run));

    public void Add(CompletedFetch fetched)
    {
        if (parked.Has(fetched.Run))
        {
            parked.Add(fetched);
            return;
        }

        _ready.AddLast(fetched);
        CompleteWaiter();
    }

    /// <summary>Queues the next parked data of a run, unless the run is throttled.</summary>
    public void Resume(PartitionRun run)
    {
        if (parked.Take(run) is { } next)
        {
            _ready.AddLast(next);
            CompleteWaiter();
        }
    }

    /// <summary>Completes a waiter now, or when data arrives.</summary>
    public void Wait(FetchWaiter waiter)
    {
        _waiting = waiter;
        CompleteWaiter();
    }

    /// <summary>Completes the current waiter with no data, or with an exception.</summary>
    public void End(Exception? error)
    {
        var waiting = _waiting;
        _waiting = null;
        if (error is null)
        {
            waiting?.Complete(null);
        }
        else
        {
            waiting?.Fail(error);
        }
    }

    /// <summary>Takes data back from the read loop. An unread remainder of an active run precedes the run's other data.</summary>
    public void Return(CompletedFetch fetched)
    {
        Current = null;
        var run = fetched.Run;
        var remainder = fetched.Position < fetched.EndOffset && run.State == RunState.Active ? fetched : null;
        if (remainder is null)
        {
            fetcher.Release(fetched);
        }

        if (parked.Has(run))
        {
            parked.Return(run, remainder);
            Resume(run);
            return;
        }

        if (remainder is not null)
        {
            _ready.AddFirst(remainder);
        }

        if (run is { IsThrottled: true, State: RunState.Active })
        {
            parked.Park(run, RemoveReady(run));
        }
    }

    /// <summary>Drops the queued data of a run. Returns the first dropped entry, whose position is where the run resumes.</summary>
    public CompletedFetch? Drop(PartitionRun run)
    {
        var dropped = RemoveReady(run);
        dropped.AddRange(parked.Remove(run));
        dropped.ForEach(fetcher.Release);
        return dropped.FirstOrDefault();
    }

    private List<CompletedFetch> RemoveReady(PartitionRun run)
    {
        List<CompletedFetch> removed = [];
        for (var node = _ready.First; node is not null; )
        {
            var next = node.Next;
            if (ReferenceEquals(node.Value.Run, run))
            {
                removed.Add(node.Value);
                _ready.Remove(node);
            }

            node = next;
        }

        return removed;
    }

    private void CompleteWaiter()
    {
        if (_waiting is { } waiter && _ready.First is { } first)
        {
            _waiting = null;
            Current = first.Value;
            _ready.RemoveFirst();
            waiter.Complete(first.Value);
        }
    }
}
