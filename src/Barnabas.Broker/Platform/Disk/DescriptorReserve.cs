using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// Reserves file descriptors for the logs, so that connections cannot use them all. It holds descriptors of /dev/null, and closes one when
/// opening a file fails. There is one reserve per process, and none on systems without a limit (Windows). Thread-safe.
/// </summary>
internal static partial class DescriptorReserve
{
    private const int MaxReserved = 64,
        LimitDivisor = 16,
        TableSize = 16_384;

    private static readonly Lock Gate = new();
    private static readonly Stack<int> Held = new();
    private static int _size;
    private static int _missing;

    /// <summary>The maximum number of open files and sockets: RLIMIT_NOFILE, which the runtime raises to the hard limit.</summary>
    public static int Limit { get; } = (int)Math.Min(ResourceLimits.OpenFiles, int.MaxValue);

    /// <summary>The descriptors for segment files. The other half of the limit is left to connections and other files.</summary>
    public static int DefaultMaxOpenFiles => Math.Max(1, Limit / 2);

    /// <summary>The advice for an operator whose process has run out of descriptors.</summary>
    public static string Advice =>
        $"this process is limited to {Limit} open files and connections; raise the limit "
        + "(ulimit -n, LimitNOFILE= in systemd, --ulimit nofile= in Docker)";

    /// <summary>Creates the reserve if it does not exist yet. The first call can block for 10 ms on a busy host.</summary>
    public static void EnsureCreated()
    {
        lock (Gate)
        {
            if (_size == 0 && Limit != int.MaxValue)
            {
                _size = Math.Min(MaxReserved, Limit / LimitDivisor);
                GrowTable();
                Fill();
            }
        }
    }

    /// <summary>Releases one reserved descriptor, and returns whether opening a file should be retried.</summary>
    public static bool TryRelease()
    {
        lock (Gate)
        {
            if (!Held.TryPop(out var descriptor))
            {
                return false;
            }

            Close(descriptor);
            Volatile.Write(ref _missing, _size - Held.Count);
            return true;
        }
    }

    /// <summary>
    /// Refills the reserve as far as possible, and returns whether it is full. Call it after closing a file, and before accepting a
    /// connection.
    /// </summary>
    public static bool TryRefill()
    {
        if (Volatile.Read(ref _missing) > 0)
        {
            lock (Gate)
            {
                Fill();
            }
        }

        return Volatile.Read(ref _missing) == 0;
    }

    /// <summary>
    /// Returns whether a new connection may be kept: the reserve is full, and the connection's descriptor is not in the top sixteenth of
    /// the limit, which stays free for other uses, such as the runtime. The kernel always assigns the lowest free descriptor, so a high one
    /// means that few remain.
    /// </summary>
    public static bool CanKeepConnection(int descriptor) => descriptor < Limit - (Limit / LimitDivisor) && TryRefill();

    /// <summary>
    /// Returns whether a descriptor is in the top eighth of the limit. Cached files must then make way for connections and the runtime.
    /// </summary>
    public static bool IsHigh(int descriptor) => descriptor >= Limit - (2 * (Limit / LimitDivisor));

    /// <summary>
    /// Grows the descriptor table in advance. Linux doubles the table when it is full, starting at 64 entries, and each time the calling
    /// thread sleeps until all CPUs have released the old table. Doing it once here keeps that delay off the I/O loops. An entry costs 8
    /// bytes.
    /// </summary>
    private static void GrowTable()
    {
        const int DuplicateFrom = 1030; // F_DUPFD_CLOEXEC
        if (OperatingSystem.IsLinux() && Control(0, DuplicateFrom, Math.Min(TableSize, Limit) - 1) is var last and >= 0)
        {
            Close(last);
        }
    }

    private static void Fill()
    {
        while (
            Held.Count < _size
            && Open("/dev/null", OperatingSystem.IsMacOS() ? 0x1000000 : SystemCalls.CloseOnExec) is var descriptor and >= 0
        )
        {
            Held.Push(descriptor);
        }

        Volatile.Write(ref _missing, _size - Held.Count);
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command, int argument);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);
}
