using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// Queries the Linux page cache, and reads without filling it. The two system calls that this needs are recent: if the kernel or file
/// system lacks them, all data counts as cached and is read normally. Overlay file systems, ZFS and DAX cache data elsewhere and report
/// nothing as cached, which is detected once per device. Thread-safe.
/// </summary>
internal static unsafe partial class PageCache
{
    private const int CacheStat = 451,
        DoNotCache = 0x80,
        ChunkBytes = 1 << 20,
        WillNeed = 3,
        DoNotNeed = 4,
        PrefetchBytes = 128 << 10;
    private const int NotPermitted = 1,
        Interrupted = 4,
        InvalidArgument = 22,
        NoSuchCall = 38,
        NotSupported = 95;
    private static readonly int PageBytes = Environment.SystemPageSize;

    // Whether each device reports its cached pages correctly.
    private static readonly ConcurrentDictionary<ulong, bool> DeviceReportsResidency = new();

    // The call number depends on the architecture, and C libraries before 2023 may lack a wrapper.
    private static readonly int PReadV2 = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 327,
        Architecture.Arm64 => 286,
        _ => -1,
    };

    private static bool _isUnsupported;

    /// <summary>Returns whether every page of the range is in memory or being read. This costs about 0.3 µs plus 1 µs per MiB.</summary>
    public static bool IsResident(int descriptor, long position, int length)
    {
        if (length <= 0 || Volatile.Read(ref _isUnsupported))
        {
            return true;
        }

        var range = stackalloc ulong[2] { (ulong)position, (ulong)length };
        var pages = stackalloc ulong[5];
        if (Call(CacheStat, descriptor, range, pages, 0) != 0)
        {
            // The call failed for this file. If it is unavailable altogether, it is not tried again.
            if (Marshal.GetLastPInvokeError() is NoSuchCall or NotPermitted)
            {
                Volatile.Write(ref _isUnsupported, true);
            }

            return true;
        }

        var pageCount = ((position + length - 1) / PageBytes) - (position / PageBytes) + 1;
        return (long)pages[0] >= pageCount;
    }

    /// <summary>
    /// Returns false if the directory's file system reports even newly written data as uncached. Each device is probed once, with an
    /// unnamed file.
    /// </summary>
    public static bool ReportsResidency(string directory) =>
        DeviceReportsResidency.GetOrAdd(FileLocation.GetDevice(directory), static (_, path) => Probe(path), directory);

    private static bool Probe(string directory)
    {
        // O_TMPFILE includes O_DIRECTORY, whose value depends on the architecture.
        var tmpFileFlag = 0x400000 | (RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x4000 : 0x10000);
        try
        {
            var descriptor = FileDiskNative.Open(directory, FileDiskNative.ReadWrite | tmpFileFlag);
            try
            {
                var one = (byte)1;
                FileDiskNative.WriteAt(descriptor, &one, 1, 0, directory);
                return IsResident(descriptor, 0, 1);
            }
            finally
            {
                FileDiskNative.Close(descriptor);
            }
        }
        catch (IOException)
        {
            return true; // O_TMPFILE is unsupported or the disk is full, so assume that the reports are correct.
        }
    }

    /// <summary>Fills the buffer, or reads fewer bytes at the end of the file, and then drops the pages that the read loaded.</summary>
    public static int ReadUncached(int descriptor, Span<byte> buffer, long position, string path)
    {
        var done = 0;
        var isSupported = PReadV2 >= 0;
        fixed (byte* start = buffer)
        {
            while (done < buffer.Length && isSupported)
            {
                var piece = new FileDiskNative.IoVector
                {
                    Start = start + done,
                    Length = (nuint)Math.Min(ChunkBytes, buffer.Length - done),
                };
                var read = ReadOnce(PReadV2, descriptor, &piece, 1, (nint)(position + done), 0, DoNotCache);
                if (read == 0)
                {
                    return done;
                }

                if (read > 0)
                {
                    done += (int)read;
                    continue;
                }

                switch (Marshal.GetLastPInvokeError())
                {
                    case Interrupted:
                        break;
                    case NotSupported or InvalidArgument or NoSuchCall:
                        isSupported = false;
                        break;
                    default:
                        throw FileDiskNative.CreateException("preadv2", path);
                }
            }
        }

        return done + FileDiskNative.ReadAt(descriptor, buffer[done..], position + done, path);
    }

    /// <summary>Starts loading exactly this range. A failure is ignored, because the read that follows loads the range anyway.</summary>
    public static void Prefetch(int descriptor, long position, int length)
    {
        // The kernel silently limits one call to the device's read-ahead size, which is 128 KiB by default.
        for (var done = 0L; done < length; done += PrefetchBytes)
        {
            _ = Advise(descriptor, position + done, Math.Min(PrefetchBytes, length - done), WillNeed);
        }
    }

    /// <summary>Removes the clean pages of a file. The call fails only for an invalid descriptor or a pipe.</summary>
    public static void Drop(int descriptor) => _ = Advise(descriptor, 0, 0, DoNotNeed);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(int descriptor, long position, long length, int advice);

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Call(nint number, int descriptor, ulong* range, ulong* pages, uint flags);

    // The position is passed in two halves. On 64-bit CPUs, the first holds the whole value.
    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint ReadOnce(
        nint number,
        nint descriptor,
        FileDiskNative.IoVector* vector,
        nint count,
        nint position,
        nint positionHigh,
        nint flags
    );
}
