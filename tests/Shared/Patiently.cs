using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Barnabas.Shared;

/// <summary>
/// Waits for what another thread or process brings about, and fails with what it waited for when that does not come. Stateless.
/// </summary>
internal static class Patiently
{
    /// <summary>How long anything is waited for; far more than a slow machine needs.</summary>
#if BLACK_BOX
    // A process gets a tenth of a core beside the clients of other tests, and Kafka needs seconds of one for its start.
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);
#else
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
#endif

    /// <summary>Blocks until a condition holds; a limit is given only for what is much work.</summary>
    public static void Until(
        Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "", TimeSpan? limit = null)
    {
        var watch = Stopwatch.StartNew();
        for (var looks = 0; !condition(); looks++)
        {
            Check(watch, what, limit ?? Limit);
            Thread.Sleep(Math.Min(looks, 20));
        }
    }

    /// <summary>Waits until a condition holds; <paramref name="between"/> runs between two looks.</summary>
    public static async Task Until(
        Func<bool> condition, Func<Task> between, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        var watch = Stopwatch.StartNew();
        while (!condition())
        {
            Check(watch, what, Limit);
            await between();
        }
    }

    /// <summary>Waits until a condition holds, on a test's clock that is moved on by a step between two looks.</summary>
    public static Task Until(
        Func<bool> condition, Action step, [CallerArgumentExpression(nameof(condition))] string what = "") => Until(
            condition,
            async () =>
            {
                step();
                await Task.Yield();
            },
            what);

    /// <summary>The first answer that is not too early, or the last one when that does not come.</summary>
    public static T Ask<T>(Func<T> ask, Func<T, bool> isTooEarly)
    {
        var watch = Stopwatch.StartNew();
        for (var looks = 0; ; looks++)
        {
            var answer = ask();
            if (!isTooEarly(answer) || watch.Elapsed > Limit)
            {
                return answer;
            }

            Thread.Sleep(Math.Min(looks, 20));
        }
    }

    private static void Check(Stopwatch watch, string what, TimeSpan limit)
    {
        if (watch.Elapsed > limit)
        {
            throw new TimeoutException($"waited {limit.TotalSeconds} s in vain for: {what}");
        }
    }
}
