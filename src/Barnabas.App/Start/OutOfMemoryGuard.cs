using System.Diagnostics;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Barnabas.App.Start;

/// <summary>
/// Exits the process when it runs out of memory. An operation that failed to allocate is left incomplete, so continuing would endanger
/// data, while a restart recovers it. Set once by the main thread; any thread may exit.
/// </summary>
internal static unsafe partial class OutOfMemoryGuard
{
    private const int StandardError = 2,
        ExitCode = 1;

    // Allocated in advance, because no memory is available when it is needed.
    private static byte[] _message = [];

    /// <summary>Exits the process at the first <see cref="OutOfMemoryException"/> from now on.</summary>
    /// <param name="advice">The second half of the message. The default is for a broker.</param>
    public static void Install(
        string advice =
            "The broker exits; no acknowledged data is lost, and the next start recovers. Raise that limit, "
            + "or reduce the number of groups, producers and partitions"
    )
    {
        var megabytes = MemoryLimit.Bytes >> 20;

        // The runtime throws the same exception if it cannot start a thread.
        _message = Encoding.UTF8.GetBytes(
            $"barnabas: out of memory: the process reached its limit of {megabytes} MB, or its limit on threads (ulimit -u, TasksMax or "
                + $"pids.max). {advice}\n"
        );
        AppDomain.CurrentDomain.FirstChanceException += OnException;
    }

    private static void OnException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (thrown.Exception is OutOfMemoryException)
        {
            ExitProcess();
        }
    }

    private static void ExitProcess()
    {
        if (OperatingSystem.IsWindows())
        {
            Environment.FailFast("out of memory");
        }

        fixed (byte* message = _message)
        {
            _ = Write(StandardError, message, (nuint)_message.Length);
        }

        Exit(ExitCode);
        throw new UnreachableException();
    }

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(int descriptor, byte* bytes, nuint length);

    [LibraryImport("libc", EntryPoint = "_exit")]
    private static partial void Exit(int code);
}
