using System.Runtime.InteropServices;
using Barnabas.Base.Seams;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// An open file of <see cref="FileDisk"/> through the portable calls of .NET. Any thread may read; only the owner writes, cuts and closes.
/// </summary>
internal sealed class PortableDiskFile : IDiskFile
{
    private readonly SafeFileHandle _handle;

    private PortableDiskFile(string path, SafeFileHandle handle)
    {
        Path = path;
        _handle = handle;
    }

    public string Path { get; }

    public long Length => RandomAccess.GetLength(_handle);

    internal static PortableDiskFile Open(string path, FileOpen mode)
    {
        SafeFileHandle? handle = null;
        FileDisk.Guard("open", path, p => handle = File.OpenHandle(
            p,
            mode switch
            {
                FileOpen.OpenOrCreate => FileMode.OpenOrCreate,
                FileOpen.CreateOrTruncate => FileMode.Create,
                _ => FileMode.Open,
            },
            mode == FileOpen.Read ? FileAccess.Read : FileAccess.ReadWrite,
            FileShare.ReadWrite | FileShare.Delete));
        return new PortableDiskFile(path, handle!);
    }

    public int Read(Span<byte> buffer, long position)
    {
        var done = 0;
        while (done < buffer.Length)
        {
            var read = RandomAccess.Read(_handle, buffer[done..], position + done);
            if (read == 0)
            {
                break;
            }

            done += read;
        }

        return done;
    }

    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        try
        {
            RandomAccess.Write(_handle, bytes, position);
        }
        catch (IOException e) when (FileDiskNative.ShortageOf(e.HResult, $"write {Path}: {e.Message}") is { } shortage)
        {
            throw shortage;
        }
    }

    public void Write(ReadOnlySpan<BytePiece> pieces, long position)
    {
        foreach (var piece in pieces)
        {
            Write(piece.Span, position);
            position += piece.Length;
        }
    }

    public void Truncate(long length) => FileDisk.Guard("truncate", Path, _ => RandomAccess.SetLength(_handle, length));

    /// <summary>.NET has no portable reservation: a full disk shows when it is written.</summary>
    public void Reserve(long length)
    {
    }

    public void Sync() => PortableSync.Data(_handle, Path);

    public void Dispose()
    {
        _handle.Dispose();
        FileReserve.TryRefill();
    }
}

/// <summary>
/// Flushes that report failure, unlike those of .NET: fsync(2), or FlushFileBuffers on Windows. On macOS fsync only brings the bytes to the
/// drive, which may keep them in its memory; F_FULLFSYNC has it write them. Stateless.
/// </summary>
internal static partial class PortableSync
{
    private const int FullSync = 51, Interrupted = 4;

    internal static void Data(SafeFileHandle handle, string path)
    {
        var failed = OperatingSystem.IsWindows() ? !FlushFileBuffers(handle)
            : OperatingSystem.IsMacOS() ? !ReachDisk(() => FControl(handle, FullSync), () => FSync(handle))
            : !Retry(() => FSync(handle));
        if (failed)
        {
            throw FileDiskNative.Failure("fsync", path);
        }
    }

    /// <summary>
    /// Calls <paramref name="fullSync"/>, and <paramref name="sync"/> only where the file system has no such call, as on shares of a network:
    /// a disk that failed is not asked again, since it would say that all is well. False for a failure, which is the last system error.
    /// </summary>
    internal static bool ReachDisk(Func<int> fullSync, Func<int> sync)
    {
        const int InvalidArgument = 22, NoSuchCall = 25, NotSupported = 45, NotSupportedByProtocol = 102;
        return Retry(fullSync)
            || (Marshal.GetLastPInvokeError() is InvalidArgument or NoSuchCall or NotSupported or NotSupportedByProtocol && Retry(sync));
    }

    private static bool Retry(Func<int> call)
    {
        int result;
        do
        {
            result = call();
        }
        while (result == -1 && Marshal.GetLastPInvokeError() == Interrupted);

        return result != -1;
    }

    /// <summary>Makes the entries of a directory durable; not for Windows.</summary>
    internal static void Directory(string path)
    {
        var descriptor = OpenDirectory(path, 0);
        if (descriptor < 0)
        {
            throw FileDiskNative.Failure("open", path);
        }

        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        Data(handle, path);
    }

    // Further arguments go another way on Apple's processors; this command has none.
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FControl(SafeFileHandle handle, int command);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle handle);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenDirectory(string path, int flags);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle handle);
}
