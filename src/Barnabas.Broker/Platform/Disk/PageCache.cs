using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// What the page cache of Linux holds, and reads that leave it alone. Both calls are young: where the kernel or the file system does not
/// know them, everything counts as held and is read as ever. Some file systems keep what they hold elsewhere (those of containers, ZFS, and
/// memory that is a disk) and say that they hold nothing: they are found out once. Any thread.
/// </summary>
internal static unsafe partial class PageCache
{
    private const int CacheStat = 451, DoNotCache = 0x80, PieceBytes = 1 << 20;
    private const int NotPermitted = 1, Interrupted = 4, InvalidArgument = 22, NoSuchCall = 38, NotSupported = 95;
    private static readonly int PageBytes = Environment.SystemPageSize;

    // By the number of the device: whether it tells what it holds.
    private static readonly ConcurrentDictionary<ulong, bool> Tells = new();

    // The call's number depends on the processor, and libraries of C before 2023 may lack its name.
    private static readonly int PReadV2 = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 327,
        Architecture.Arm64 => 286,
        _ => -1,
    };

    private static bool _cannotTell;

    /// <summary>True when every page of the range is in memory, or on its way there. About 0.3 us, and one for each MiB.</summary>
    public static bool Holds(int descriptor, long position, int length)
    {
        if (length <= 0 || Volatile.Read(ref _cannotTell))
        {
            return true;
        }

        var range = stackalloc ulong[2] { (ulong)position, (ulong)length };
        var pages = stackalloc ulong[5];
        if (Call(CacheStat, descriptor, range, pages, 0) != 0)
        {
            // Not for this file; or not at all, and then it is not asked again.
            if (Marshal.GetLastPInvokeError() is NoSuchCall or NotPermitted)
            {
                Volatile.Write(ref _cannotTell, true);
            }

            return true;
        }

        var wanted = ((position + length - 1) / PageBytes) - (position / PageBytes) + 1;
        return (long)pages[0] >= wanted;
    }

    /// <summary>
    /// False for a directory whose file system says that it holds nothing, whatever was just written: asked once for each device, by a file
    /// without a name.
    /// </summary>
    public static bool CanTell(string directory) => Tells.GetOrAdd(FilePlace.DeviceOf(directory), static (_, path) => Probe(path), directory);

    private static bool Probe(string directory)
    {
        // O_TMPFILE, which holds O_DIRECTORY, and that is not the same everywhere.
        var nameless = 0x400000 | (RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x4000 : 0x10000);
        try
        {
            var descriptor = FileDiskNative.Open(directory, FileDiskNative.ReadWrite | nameless);
            try
            {
                var one = (byte)1;
                FileDiskNative.WriteAt(descriptor, &one, 1, 0, directory);
                return Holds(descriptor, 0, 1);
            }
            finally
            {
                FileDiskNative.Close(descriptor);
            }
        }
        catch (IOException)
        {
            return true; // No such files here, or no room: what it says is believed.
        }
    }

    /// <summary>Reads up to the buffer's length, fewer bytes only at the end of the file, and drops the pages that it brought in.</summary>
    public static int ReadUncached(int descriptor, Span<byte> buffer, long position, string path)
    {
        var done = 0;
        var isKnown = PReadV2 >= 0;
        fixed (byte* start = buffer)
        {
            while (done < buffer.Length && isKnown)
            {
                var piece = new FileDiskNative.IoVector
                {
                    Start = start + done, Length = (nuint)Math.Min(PieceBytes, buffer.Length - done),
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
                        isKnown = false;
                        break;
                    default:
                        throw FileDiskNative.Failure("preadv2", path);
                }
            }
        }

        return done + FileDiskNative.ReadAt(descriptor, buffer[done..], position + done, path);
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Call(nint number, int descriptor, ulong* range, ulong* pages, uint flags);

    // The position comes in two halves, of which a processor of 64 bits takes the first whole.
    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint ReadOnce(
        nint number, nint descriptor, FileDiskNative.IoVector* vector, nint count, nint position, nint positionHigh, nint flags);
}
