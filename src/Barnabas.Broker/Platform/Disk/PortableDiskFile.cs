using System.Runtime.InteropServices;
using Barnabas.Base.Seams;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// An open file of <see cref="FileDisk"/> that uses portable .NET calls. Any thread may read; only the owner writes, truncates and closes
/// it.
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
                FileShare.ReadWrite | FileShare.Delete
            ));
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
        catch (IOException e) when (FileDiskNative.GetResourceException(e.HResult, $"write {Path}: {e.Message}") is { } exhaustion)
        {
            throw exhaustion;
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

    /// <summary>Does nothing, because .NET has no portable preallocation. A full disk is detected on write.</summary>
    public void Reserve(long length) { }

    /// <summary>Acts only on Linux. The other systems have no such call, and are not known to keep a failed page as clean.</summary>
    public void DropCachedPages()
    {
        if (OperatingSystem.IsLinux())
        {
            PageCache.Drop((int)_handle.DangerousGetHandle());
        }
    }

    public void Sync() => PortableSync.Data(_handle, Path);

    public void Dispose()
    {
        _handle.Dispose();
        DescriptorReserve.TryRefill();
    }
}

/// <summary>
/// Syncs files and reports failures, which .NET's flush methods hide. It uses fsync, or FlushFileBuffers on Windows. On macOS it uses
/// F_FULLFSYNC, because fsync can leave the data in the drive's cache. Stateless.
/// </summary>
internal static partial class PortableSync
{
    private const int FullSync = 51,
        Interrupted = 4;

    internal static void Data(SafeFileHandle handle, string path)
    {
        var failed =
            OperatingSystem.IsWindows() ? !FlushFileBuffers(handle)
            : OperatingSystem.IsMacOS() ? !FullSyncOrFallBack(() => FControl(handle, FullSync), () => FSync(handle))
            : !Retry(() => FSync(handle));
        if (failed)
        {
            throw FileDiskNative.CreateException("fsync", path);
        }
    }

    /// <summary>
    /// Calls <paramref name="fullSync"/>, and falls back to <paramref name="sync"/> only if the file system does not support it, as on
    /// network shares. A failed sync is never retried, because the retry would report success. Returns false on failure, with the last
    /// system error set.
    /// </summary>
    internal static bool FullSyncOrFallBack(Func<int> fullSync, Func<int> sync)
    {
        const int InvalidArgument = 22,
            NoSuchCall = 25,
            NotSupported = 45,
            NotSupportedByProtocol = 102;
        return Retry(fullSync)
            || (Marshal.GetLastPInvokeError() is InvalidArgument or NoSuchCall or NotSupported or NotSupportedByProtocol && Retry(sync));
    }

    private static bool Retry(Func<int> call)
    {
        int result;
        do
        {
            result = call();
        } while (result == -1 && Marshal.GetLastPInvokeError() == Interrupted);

        return result != -1;
    }

    /// <summary>Makes the entries of a directory durable. Not supported on Windows.</summary>
    internal static void Directory(string path)
    {
        var descriptor = OpenDirectory(path, 0);
        if (descriptor < 0)
        {
            throw FileDiskNative.CreateException("open", path);
        }

        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        Data(handle, path);
    }

    // Variadic arguments use a different calling convention on Apple silicon, but this command takes none.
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
