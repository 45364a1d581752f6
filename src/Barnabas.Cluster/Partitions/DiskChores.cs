using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Work for single partitions that waits for the disk, in its order. Each piece goes behind what has come to the loop meanwhile, so that no change of a leader
/// waits for thousands of them. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
/// <param name="loop">That loop.</param>
/// <param name="afterLast">Runs whenever none is left.</param>
internal sealed class DiskChores(Loop loop, Action afterLast) : LoopTask
{
    private readonly Queue<Action> _chores = new();

    /// <summary>Runs a piece behind those before it, never at once.</summary>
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
        // It stays in the queue while it runs, since it may add others.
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
