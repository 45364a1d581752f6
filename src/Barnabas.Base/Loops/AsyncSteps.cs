namespace Barnabas.Base.Loops;

/// <summary>
/// Composes asynchronous steps without blocking a thread. Each step receives a completion callback, which it may call on any thread.
/// Stateless.
/// </summary>
public static class AsyncSteps
{
    /// <summary>Runs the steps in sequence, then calls <paramref name="done"/> on the thread that completed the last step.</summary>
    public static void RunInSequence(ReadOnlySpan<Action<Action>> steps, Action done)
    {
        for (var i = steps.Length - 1; i >= 0; i--)
        {
            var step = steps[i];
            var next = done;
            done = () => step(next);
        }

        done();
    }

    /// <summary>Starts all steps concurrently, and calls <paramref name="done"/> when the last completes.</summary>
    public static void RunConcurrently(IEnumerable<Action<Action>> steps, Action done)
    {
        Action<Action>[] all = [.. steps];
        var remaining = all.Length + 1;
        foreach (var step in all)
        {
            step(End);
        }

        End();

        void End()
        {
            if (Interlocked.Decrement(ref remaining) == 0)
            {
                done();
            }
        }
    }
}
