namespace Barnabas.Log;

/// <summary>
/// A change of files that continues where a lack of disk space or file descriptors has interrupted it. Starting again could treat its own
/// results as the old files. Each step must tolerate being repeated after it has thrown. Owned by one thread at a time.
/// </summary>
internal sealed class ResumableSteps(IEnumerable<Action> steps)
{
    private readonly Queue<Action> _remaining = new(steps);

    /// <summary>Runs the steps that have not succeeded yet. Blocks.</summary>
    public void Run()
    {
        for (; _remaining.TryPeek(out var step); _remaining.Dequeue())
        {
            step();
        }
    }
}
