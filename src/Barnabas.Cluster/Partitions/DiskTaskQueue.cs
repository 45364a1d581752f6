using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// A queue of blocking per-partition disk tasks. Each runs as a separate loop task, so that a leader change never waits for thousands of
/// them. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
/// <param name="loop">The owning loop.</param>
/// <param name="afterLast">Runs whenever the queue becomes empty.</param>
internal sealed class DiskTaskQueue(Loop loop, Action afterLast) : LoopTask
{
    private readonly Queue<Action> _tasks = new();

    /// <summary>Queues a task. It never runs synchronously.</summary>
    public void Add(Action task)
    {
        _tasks.Enqueue(task);
        if (_tasks.Count == 1)
        {
            loop.Post(this);
        }
    }

    /// <inheritdoc/>
    public override void Run()
    {
        // The task stays queued while it runs, because it may add more tasks.
        _tasks.Peek()();
        _tasks.Dequeue();
        if (_tasks.Count > 0)
        {
            loop.Post(this);
        }
        else
        {
            afterLast();
        }
    }
}
