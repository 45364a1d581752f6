using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// Keeps open files for the logs, which connections could take to the last: as many descriptors of nothing, one of which is closed when a
/// file finds no place. One for the process, and nothing where the system sets no limit (Windows). Any thread.
/// </summary>
internal static partial class FileReserve
{
    private const int FilesMax = 64, ShareOfLimit = 16, TablePlaces = 16_384;

    private static readonly Lock Gate = new();
    private static readonly Stack<int> Held = new();
    private static int _size;
    private static int _missing;

    /// <summary>Files and sockets that this process may have open (RLIMIT_NOFILE, which the runtime raises as far as it may).</summary>
    public static int Limit { get; } = (int)Math.Min(ResourceLimits.OpenFiles, int.MaxValue);

    /// <summary>What the operator has to know when there are too few.</summary>
    public static string Advice => $"this process may have {Limit} files and connections open; raise the limit "
        + "(ulimit -n, LimitNOFILE= of systemd, --ulimit nofile= of docker)";

    /// <summary>Takes the reserve; nothing when that was done before. Blocks the first time, for 10 ms on a busy machine.</summary>
    public static void Take()
    {
        lock (Gate)
        {
            if (_size == 0 && Limit != int.MaxValue)
            {
                _size = Math.Min(FilesMax, Limit / ShareOfLimit);
                WidenTable();
                Fill();
            }
        }
    }

    /// <summary>A file found no place: true when there is one now, and opening it is to be tried again.</summary>
    public static bool TryGive()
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

    /// <summary>Takes back what was given, as far as there is place: after a file was closed, and ahead of a new connection.</summary>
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
    /// True when a new connection may stay: the reserve is whole, and the highest places are left to whoever else opens files, such as the
    /// runtime. A descriptor is the lowest number that was free.
    /// </summary>
    public static bool LeavesRoom(int descriptor) => descriptor < Limit - (Limit / ShareOfLimit) && TryRefill();

    /// <summary>True when so many files more could be opened now, without the reserve.</summary>
    public static bool HasRoomFor(int files)
    {
        if (Limit == int.MaxValue)
        {
            return true;
        }

        Take();
        if (files >= Limit || !TryRefill())
        {
            return false;
        }

        var probes = new List<int>(files);
        while (probes.Count < files && Duplicate(0) is var probe and >= 0)
        {
            probes.Add(probe);
        }

        probes.ForEach(probe => Close(probe));
        return probes.Count == files;
    }

    /// <summary>
    /// Linux doubles a process's table of descriptors when it is full, from 64 places on, and each time the thread that asked sleeps until all
    /// processors have let go of the old one. Once here, so that no I/O loop does so when it accepts a connection. A place costs 8 bytes.
    /// </summary>
    private static void WidenTable()
    {
        const int DuplicateFrom = 1030; // F_DUPFD_CLOEXEC
        if (OperatingSystem.IsLinux() && Control(0, DuplicateFrom, Math.Min(TablePlaces, Limit) - 1) is var last and >= 0)
        {
            Close(last);
        }
    }

    private static void Fill()
    {
        while (Held.Count < _size && Open("/dev/null", OperatingSystem.IsMacOS() ? 0x1000000 : SystemCalls.CloseOnExec) is var descriptor and >= 0)
        {
            Held.Push(descriptor);
        }

        Volatile.Write(ref _missing, _size - Held.Count);
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "dup")]
    private static partial int Duplicate(int descriptor);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command, int argument);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);
}
