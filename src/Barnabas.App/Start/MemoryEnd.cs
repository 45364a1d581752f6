using System.Diagnostics;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Barnabas.App.Start;

/// <summary>
/// Ends the process when its memory is used up. Whatever met the exception has left its work half done, and a broker that goes on with that
/// endangers data; one that starts again recovers it. Set once, by the main thread; ends on any.
/// </summary>
internal static unsafe partial class MemoryEnd
{
    private const int StandardError = 2, ExitCode = 1;

    // Made now: there is no memory for it later.
    private static byte[] _words = [];

    /// <summary>From now on the process ends at the first <see cref="OutOfMemoryException"/>.</summary>
    /// <param name="advice">The second half of the message. The default is for a broker.</param>
    public static void Watch(
        string advice = "It ends; nothing that was acknowledged is lost, and the next start recovers. Give it more memory, or have fewer "
            + "groups, producers and partitions")
    {
        var megabytes = MemoryLimit.Bytes >> 20;
        _words = Encoding.UTF8.GetBytes($"barnabas: out of memory: the {megabytes} MB that this process may use are full. {advice}\n");
        AppDomain.CurrentDomain.FirstChanceException += OnException;
    }

    private static void OnException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (thrown.Exception is OutOfMemoryException)
        {
            End();
        }
    }

    private static void End()
    {
        if (OperatingSystem.IsWindows())
        {
            Environment.FailFast("out of memory");
        }

        fixed (byte* words = _words)
        {
            _ = Write(StandardError, words, (nuint)_words.Length);
        }

        Exit(ExitCode);
        throw new UnreachableException();
    }

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(int descriptor, byte* bytes, nuint length);

    [LibraryImport("libc", EntryPoint = "_exit")]
    private static partial void Exit(int code);
}
