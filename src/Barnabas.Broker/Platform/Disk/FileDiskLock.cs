using System.Collections.Concurrent;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// A lock on a file. fcntl locks belong to the process, and are released when any descriptor of the file is closed. The file is therefore
/// opened only after a process-wide table shows that it is not locked through any path. Owned by the code that acquired it; the table is
/// thread-safe.
/// </summary>
internal sealed class FileDiskLock : IDisposable
{
    private static readonly ConcurrentDictionary<string, byte> Held = new(StringComparer.Ordinal);
    private readonly string _identity;
    private readonly int _descriptor;
    private readonly FileStream? _stream;
    private int _released;

    private FileDiskLock(string identity, int descriptor, FileStream? stream)
    {
        _identity = identity;
        _descriptor = descriptor;
        _stream = stream;
    }

    /// <summary>Acquires the lock, creating the file if necessary. Returns null if this or another process already holds it.</summary>
    internal static FileDiskLock? TryAcquire(string path, bool native)
    {
        var full = Path.GetFullPath(path);
        var identity = Path.Join(FileLocation.GetIdentity(Path.GetDirectoryName(full)!), Path.GetFileName(full));
        if (!Held.TryAdd(identity, 0))
        {
            return null;
        }

        FileDiskLock? acquired = null;
        try
        {
            acquired = native ? TryNative(full, identity) : TryPortable(full, identity);
            return acquired;
        }
        finally
        {
            if (acquired is null)
            {
                Held.TryRemove(identity, out _);
            }
        }
    }

    /// <summary>Releases the lock and keeps the file.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _released, 1) != 0)
        {
            return;
        }

        _stream?.Dispose();
        if (_stream is null)
        {
            FileDiskNative.Close(_descriptor);
        }

        Held.TryRemove(_identity, out _);
    }

    private static FileDiskLock? TryNative(string path, string identity)
    {
        while (true)
        {
            var descriptor = FileDiskNative.Open(path, FileDiskNative.ReadWrite | FileDiskNative.Create);
            var isAcquired = false;
            try
            {
                if (!FileDiskNative.TryLock(descriptor, path))
                {
                    return null;
                }

                // The previous holder may have deleted the file before unlocking it. Another process could then create and lock a new file
                // at the same path, so retry if the locked file no longer has a name.
                isAcquired = FileLocation.HasName(descriptor);
                if (isAcquired)
                {
                    return new FileDiskLock(identity, descriptor, null);
                }
            }
            finally
            {
                if (!isAcquired)
                {
                    FileDiskNative.Close(descriptor);
                }
            }
        }
    }

    private static FileDiskLock? TryPortable(string path, string identity)
    {
        try
        {
            // The holder may delete the file. Outside Windows, that needs no permission, and only FileShare.None is exclusive.
            var share = OperatingSystem.IsWindows() ? FileShare.Delete : FileShare.None;
            return new FileDiskLock(identity, -1, new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, share));
        }
        catch (IOException e) when (e is not (FileNotFoundException or DirectoryNotFoundException))
        {
            return null;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new DiskAccessException($"lock {path}: {e.Message}", e);
        }
    }
}
