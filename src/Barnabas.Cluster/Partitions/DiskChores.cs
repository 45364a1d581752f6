using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// A queue of blocking per-partition disk tasks. Each runs as a separate loop task, so that a leader change never waits for thousands of
/// them. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
/// <param name="loop">The owning loop.</param>
/// <param name="afterLast">Runs whenever the queue becomes empty.</param>
internal sealed class DiskChores(Loop loop, Action afterLast) : LoopTask
{
    private readonly Queue<Action> _chores = new();

    /// <summary>Queues a task. It never runs synchronously.</summary>
    public void Add(Action chore)
    {
        _chores.Enqueue(chore);
        if (_chores.Count == 1)
        {
            loop.Post(this);
        }
    }

    /// <inheritdoc/>
    public override void Run()
    {
        // The task stays queued while it runs, because it may add more tasks.
        _chores.Peek()();
        _chores.Dequeue();
        if (_chores.Count > 0)
        {
            loop.Post(this);
        }
        else
        {
            afterLast();
        }
    }
}
