using System.Runtime.InteropServices;
using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>Lets the disk fill a buffer directly (O_DIRECT), which saves the copy from the page cache. Stateless.</summary>
internal static unsafe partial class DirectRead
{
    // A file system with larger blocks rejects the read.
    private const int SectorBytes = 4096;

    // A smaller copy costs less than opening the file again.
    private const int MinBytes = 128 << 10;

    /// <summary>Returns whether a read is large and aligned, and its buffer starts a half of one of the <see cref="HugePages"/>.</summary>
    public static bool Suits(Span<byte> buffer, long position)
    {
        fixed (byte* start = buffer)
        {
            return (nint)start % (PageAllocator.PageBytes / 2) == 0
                && position % SectorBytes == 0
                && buffer.Length >= MinBytes
                && FileDiskNative.Direct != 0
                && HugePages.AreAvailable;
        }
    }

    /// <summary>
    /// Reads complete sectors, and returns their size. After any failure it returns 0, so that an ordinary read either succeeds or reports
    /// the cause. Blocks.
    /// </summary>
    public static int Read(int descriptor, Span<byte> buffer, long position)
    {
        // The flag would affect all users of a descriptor. This path also reaches a file that was renamed or deleted.
        const int Flags = FileDiskNative.ReadOnly | FileDiskNative.CloseOnExec | FileDiskNative.NoAccessTime;
        var direct = Open($"/proc/self/fd/{descriptor}", Flags | FileDiskNative.Direct);
        if (direct < 0)
        {
            return 0;
        }

        fixed (byte* start = buffer)
        {
            var read = FileDiskNative.PRead(direct, start, (nuint)(buffer.Length & -SectorBytes), position);
            FileDiskNative.Close(direct);
            return (int)Math.Max(0, read);
        }
    }

    // Unlike FileDiskNative.Open, this does not spend the reserve of descriptors.
    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);
}
