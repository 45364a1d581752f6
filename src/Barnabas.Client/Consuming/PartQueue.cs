using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>Queues fetched data for the read loop in arrival order. Owned by the client's loop.</summary>
internal sealed class PartQueue(Fetcher fetcher)
{
    private readonly LinkedList<FetchedPart> _ready = [];
    private PartTaker? _waiting;

    /// <summary>The data that the read loop currently holds, or null.</summary>
    public FetchedPart? InHand { get; private set; }

    /// <summary>Whether the read loop is waiting for data, and so is not processing a record.</summary>
    public bool IsWaitedFor => _waiting is not null;

    /// <summary>Whether data of a run is queued or being read.</summary>
    public bool Has(PartitionRun run) => ReferenceEquals(InHand?.Run, run) || _ready.Any(part => ReferenceEquals(part.Run, run));

    public void Add(FetchedPart part)
    {
        _ready.AddLast(part);
        Serve();
    }

    /// <summary>Completes a waiter now, or when data arrives.</summary>
    public void Ask(PartTaker taker)
    {
        _waiting = taker;
        Serve();
    }

    /// <summary>Completes the current waiter with no data, or with an exception.</summary>
    public void End(Exception? error)
    {
        var waiting = _waiting;
        _waiting = null;
        if (error is null)
        {
            waiting?.Answer(null);
        }
        else
        {
            waiting?.Fail(error);
        }
    }

    /// <summary>Takes data back from the read loop. An unread remainder of an active run goes to the front of the queue.</summary>
    public void Return(FetchedPart part)
    {
        InHand = null;
        if (part.Position < part.EndOffset && part.Run.State == RunState.Wanted)
        {
            _ready.AddFirst(part);
        }
        else
        {
            fetcher.GiveBack(part);
        }
    }

    /// <summary>Drops the queued data of a run. Returns the first dropped entry, whose position is where the run resumes.</summary>
    public FetchedPart? Drop(PartitionRun run)
    {
        FetchedPart? first = null;
        for (var node = _ready.First; node is not null;)
        {
            var next = node.Next;
            if (ReferenceEquals(node.Value.Run, run))
            {
                first ??= node.Value;
                _ready.Remove(node);
                fetcher.GiveBack(node.Value);
            }

            node = next;
        }

        return first;
    }

    private void Serve()
    {
        if (_waiting is { } taker && _ready.First is { } first)
        {
            (_waiting, InHand) = (null, first.Value);
            _ready.RemoveFirst();
            taker.Answer(first.Value);
        }
    }
}
