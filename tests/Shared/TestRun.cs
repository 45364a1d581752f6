using System.Runtime.InteropServices;

namespace Barnabas.Shared;

/// <summary>
/// The fixture of every test assembly. Shared servers stop with it, because xUnit fails a run whose exit handlers are slow, and a busy disk
/// can take a minute to delete a database. Thread-safe.
/// </summary>
public sealed partial class TestRun : IDisposable
{
    private const int StandardOutput = 1,
        StandardError = 2;

    static TestRun() => AppDomain.CurrentDomain.ProcessExit += (_, _) => End();

    /// <summary>
    /// Redirects the standard output of the tests and their child processes, which could otherwise land inside a message to the test
    /// runner. xUnit keeps its own descriptor of the original output.
    /// </summary>
    public TestRun() => Assert.True(OperatingSystem.IsWindows() || Duplicate(StandardError, StandardOutput) >= 0);

    /// <summary>Occurs once: after the last test, or when the process exits earlier.</summary>
    internal static event Action? Ended;

    public void Dispose() => End();

    private static void End() => Interlocked.Exchange(ref Ended, null)?.Invoke();

    [LibraryImport("libc", EntryPoint = "dup2")]
    private static partial int Duplicate(int from, int to);
}
