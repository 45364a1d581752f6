using System.Runtime.InteropServices;

namespace Barnabas.Shared;

/// <summary>
/// The fixture of every test assembly. Shared servers stop with it, because xUnit fails a run whose exit handlers are slow, and a busy disk
/// can take a minute to delete a database. Thread-safe.
/// </summary>
public sealed partial class TestRun : IDisposable
{
    private const int StandardOutput = 1,
        StandardError = 2,
        DuplicateCloseOnExec = 1030;

    static TestRun() => AppDomain.CurrentDomain.ProcessExit += (_, _) => End();

    /// <summary>
    /// Redirects the standard output of the tests and their child processes, which could otherwise land inside a message to the test
    /// runner. xUnit keeps the descriptor of <see cref="SeparateOutput"/>.
    /// </summary>
    public TestRun() => Assert.True(!OperatingSystem.IsLinux() || Duplicate(StandardError, StandardOutput) >= 0);

    /// <summary>Occurs once: after the last test, or when the process exits earlier.</summary>
    internal static event Action? Ended;

    /// <summary>Gives <see cref="Console.Out"/> its own descriptor of the standard output.</summary>
    public static void SeparateOutput()
    {
        if (OperatingSystem.IsLinux())
        {
            Console.SetOut(new StreamWriter(new DescriptorStream(Control(StandardOutput, DuplicateCloseOnExec, 0))) { AutoFlush = true });
        }
    }

    public void Dispose() => End();

    private static void End() => Interlocked.Exchange(ref Ended, null)?.Invoke();

    [LibraryImport("libc", EntryPoint = "dup2")]
    private static partial int Duplicate(int from, int to);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command, int argument);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint WriteBytes(int descriptor, ReadOnlySpan<byte> bytes, nint count);

    // A FileStream has its own position, and would overwrite the standard error in a file that has both.
    private sealed class DescriptorStream(int descriptor) : MemoryStream
    {
        public override void Write(byte[] buffer, int offset, int count)
        {
            for (
                var rest = buffer.AsSpan(offset, count);
                !rest.IsEmpty && WriteBytes(descriptor, rest, rest.Length) is > 0 and var written;

            )
            {
                rest = rest[(int)written..];
            }
        }
    }
}
