using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>
/// Locks a log directory through its <c>.lock</c> file, as Kafka does. The file remains after shutdown: if it were deleted, one process
/// could lock the old file while another locks a new one. Owned by the directory.
/// </summary>
internal sealed class DirectoryLock : IDisposable
{
    internal const string FileName = ".lock";
    private readonly IDisk _disk;
    private readonly string _path;
    private readonly IDisposable _held;
    private bool _isToGo;

    private DirectoryLock(IDisk disk, string path, IDisposable held, bool isToGo)
    {
        _disk = disk;
        _path = path;
        _held = held;
        _isToGo = isToGo;
    }

    /// <summary>Acquires the lock, or returns null if it is already held.</summary>
    internal static DirectoryLock? TryTake(IDisk disk, string directory)
    {
        var path = Path.Join(directory, FileName);
        var isNew = !disk.FileExists(path);
        return disk.TryLock(path) is { } held ? new DirectoryLock(disk, path, held, isNew) : null;
    }

    /// <summary>Keeps the lock file. Without this call, a file that was created for this lock is deleted on disposal.</summary>
    internal void Keep() => _isToGo = false;

    /// <summary>Releases the lock. Later calls do nothing.</summary>
    public void Dispose()
    {
        try
        {
            if (_isToGo)
            {
                // The file is deleted while it is locked. The next process to lock it sees that it is unlinked, and creates a new one.
                _isToGo = false;
                _disk.Delete(_path);
            }
        }
        catch (IOException)
        {
            // Windows cannot delete an open file. The empty file is harmless.
        }
        finally
        {
            _held.Dispose();
        }
    }
}
