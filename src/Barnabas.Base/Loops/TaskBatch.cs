using System.Runtime.InteropServices;

namespace Barnabas.Base.Loops;

/// <summary>
/// Collects tasks for other loops, so that each loop runs its tasks in one turn and without a change of thread if it is idle. Owned by an
/// I/O loop, under the rules of <see cref="Loop.PostOrRun"/>.
/// </summary>
public sealed class TaskBatch
{
    private readonly List<Loop> _loops = [];

    /// <summary>Whether no task has been added since the last <see cref="Run"/>.</summary>
    public bool IsEmpty => _loops.Count == 0;

    /// <summary>Queues a task, which may run on any thread from now on. <see cref="Run"/> must follow in the same turn.</summary>
    public void Add(Loop loop, LoopTask task)
    {
        loop.Queue(task);
        _loops.Add(loop);
    }

    /// <summary>Runs or schedules a turn of each loop that has queued tasks.</summary>
    public void Run()
    {
        foreach (var loop in CollectionsMarshal.AsSpan(_loops))
        {
            loop.RunQueued();
        }

        _loops.Clear();
    }
}
