using System.Collections.Concurrent;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// One held lock on a file. fcntl locks belong to the process and fall when any descriptor of the file is closed, so the file is opened
/// once, after a table of the whole process said that nobody here has it, by whatever path. Owned by who took it; the table is safe from
/// any thread.
/// </summary>
internal sealed class FileDiskLock : IDisposable
{
    private static readonly ConcurrentDictionary<string, byte> Held = new(StringComparer.Ordinal);
    private readonly string _place;
    private readonly int _descriptor;
    private readonly FileStream? _stream;
    private int _released;

    private FileDiskLock(string place, int descriptor, FileStream? stream)
    {
        _place = place;
        _descriptor = descriptor;
        _stream = stream;
    }

    /// <summary>Takes the lock, making the file if it is absent; null when somebody else, here or in another process, has it.</summary>
    internal static FileDiskLock? TryTake(string path, bool native)
    {
        var full = Path.GetFullPath(path);
        var place = Path.Join(FilePlace.IdentityOf(Path.GetDirectoryName(full)!), Path.GetFileName(full));
        if (!Held.TryAdd(place, 0))
        {
            return null;
        }

        FileDiskLock? taken = null;
        try
        {
            taken = native ? TryNative(full, place) : TryPortable(full, place);
            return taken;
        }
        finally
        {
            if (taken is null)
            {
                Held.TryRemove(place, out _);
            }
        }
    }

    /// <summary>Lets go; the file stays.</summary>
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

        Held.TryRemove(_place, out _);
    }

    private static FileDiskLock? TryNative(string path, string place)
    {
        while (true)
        {
            var descriptor = FileDiskNative.Open(path, FileDiskNative.ReadWrite | FileDiskNative.Create);
            var isTaken = false;
            try
            {
                if (!FileDiskNative.TryLock(descriptor, path))
                {
                    return null;
                }

                // Who had it may have removed the file before letting go: the next one would make and lock another.
                isTaken = FilePlace.HasName(descriptor);
                if (isTaken)
                {
                    return new FileDiskLock(place, descriptor, null);
                }
            }
            finally
            {
                if (!isTaken)
                {
                    FileDiskNative.Close(descriptor);
                }
            }
        }
    }

    private static FileDiskLock? TryPortable(string path, string place)
    {
        try
        {
            return new FileDiskLock(place, -1, new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None));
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
