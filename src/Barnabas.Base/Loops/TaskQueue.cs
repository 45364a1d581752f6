namespace Barnabas.Base.Loops;

/// <summary>
/// A multi-producer, single-consumer FIFO queue. Any thread may post. The consumer side is owned by the holder of the loop's token.
/// </summary>
public sealed class TaskQueue
{
    private LoopTask? _posted;
    private LoopTask? _ready;

    /// <summary>Whether the queue is empty. Exact for the consumer, and only a hint for other threads.</summary>
    public bool IsEmpty => Volatile.Read(ref _ready) is null && Volatile.Read(ref _posted) is null;

    /// <summary>
    /// Adds a task from any thread. Returns true if it is the first since <see cref="Take"/> last collected the posted tasks.
    /// </summary>
    public bool Post(LoopTask task)
    {
        var head = Volatile.Read(ref _posted);
        while (true)
        {
            task.Next = head;
            var current = Interlocked.CompareExchange(ref _posted, task, head);
            if (ReferenceEquals(current, head))
            {
                return head is null;
            }

            head = current;
        }
    }

    /// <summary>Removes and returns the oldest task, or null. Consumer only.</summary>
    public LoopTask? Take()
    {
        if (_ready is null && Volatile.Read(ref _posted) is not null)
        {
            // The posted list is in reverse order.
            var node = Interlocked.Exchange(ref _posted, null);
            while (node is not null)
            {
                var next = node.Next;
                node.Next = _ready;
                _ready = node;
                node = next;
            }
        }

        var task = _ready;
        if (task is not null)
        {
            _ready = task.Next;
            task.Next = null;
        }

        return task;
    }
}
