using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>Queues fetched data for the read loop in arrival order. Owned by the client's loop.</summary>
internal sealed class FetchBuffer(Fetcher fetcher)
{
    private readonly LinkedList<CompletedFetch> _ready = [];
    private FetchWaiter? _waiting;

    /// <summary>The data that the read loop currently holds, or null.</summary>
    public CompletedFetch? Current { get; private set; }

    /// <summary>Whether the read loop is waiting for data, and so is not processing a record.</summary>
    public bool HasWaiter => _waiting is not null;

    /// <summary>Whether data of a run is queued or being read.</summary>
    public bool Has(PartitionRun run) => ReferenceEquals(Current?.Run, run) || _ready.Any(fetched => ReferenceEquals(fetched.Run, run));

    public void Add(CompletedFetch fetched)
    {
        _ready.AddLast(fetched);
        CompleteWaiter();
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

    /// <summary>Takes data back from the read loop. An unread remainder of an active run goes to the front of the queue.</summary>
    public void Return(CompletedFetch fetched)
    {
        Current = null;
        if (fetched.Position < fetched.EndOffset && fetched.Run.State == RunState.Active)
        {
            _ready.AddFirst(fetched);
        }
        else
        {
            fetcher.Release(fetched);
        }
    }

    /// <summary>Drops the queued data of a run. Returns the first dropped entry, whose position is where the run resumes.</summary>
    public CompletedFetch? Drop(PartitionRun run)
    {
        CompletedFetch? first = null;
        for (var node = _ready.First; node is not null; )
        {
            var next = node.Next;
            if (ReferenceEquals(node.Value.Run, run))
            {
                first ??= node.Value;
                _ready.Remove(node);
                fetcher.Release(node.Value);
            }

            node = next;
        }

        return first;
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
