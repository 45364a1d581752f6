using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Barnabas.Base;

/// <summary>
/// Assertions of internal invariants, enabled in all builds. A failed check is a bug: it ends the process, or fails the simulation with its
/// seed. Never check bytes from disk or the network with this class; throw <see cref="MalformedException"/> instead.
/// </summary>
public static class Check
{
    /// <summary>
    /// If set, a failed check passes its message to this handler and throws <see cref="CheckFailedException"/> instead of ending the
    /// process. Tests and the simulator set it once.
    /// </summary>
    public static Action<string>? OnFailure { get; set; }

    /// <summary>Ends the process if <paramref name="condition"/> is false. Allocates nothing if it is true.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void That(
        [DoesNotReturnIf(false)] bool condition,
        [CallerArgumentExpression(nameof(condition))] string expression = "",
        [CallerFilePath] string file = "",
        [CallerLineNumber] int line = 0
    )
    {
        if (!condition)
        {
            Fail(expression, file, line);
        }
    }

    [DoesNotReturn, MethodImpl(MethodImplOptions.NoInlining)]
    private static void Fail(string expression, string file, int line)
    {
        var text = $"check failed: {expression} ({Path.GetFileName(file)}:{line})";
        OnFailure?.Invoke(text);
        if (OnFailure is not null)
        {
            throw new CheckFailedException(text);
        }

        Environment.FailFast(text + Environment.NewLine + new StackTrace(2, false));
    }
}

/// <summary>Thrown by a failed <see cref="Check"/> if <see cref="Check.OnFailure"/> is set, as in tests and the simulator.</summary>
public sealed class CheckFailedException(string message) : Exception(message);

/// <summary>Thrown when bytes from the network or disk violate their format.</summary>
public sealed class MalformedException(string message) : Exception(message);
