namespace Barnabas.Base.Loops;

/// <summary>
/// A unit of work for a loop. The task is itself the queue node, so posting allocates nothing. It may be in only one queue at a time, and
/// may be reused once <see cref="Run"/> has started.
/// </summary>
public abstract class LoopTask
{
    internal LoopTask? Next;

    /// <summary>The name that the watchdog reports if the task runs too long.</summary>
    public virtual string Name => GetType().Name;

    /// <summary>Runs to completion on the loop that the task was posted to.</summary>
    public abstract void Run();
}

/// <summary>A task that wraps a delegate. It allocates, so avoid it on hot paths.</summary>
public sealed class ActionTask(Action action) : LoopTask
{
    /// <inheritdoc/>
    public override void Run() => action();
}
