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
    private readonly IDisposable _handle;
    private bool _deleteOnDispose;

    private DirectoryLock(IDisk disk, string path, IDisposable handle, bool deleteOnDispose)
    {
        _disk = disk;
        _path = path;
        _handle = handle;
        _deleteOnDispose = deleteOnDispose;
    }

    /// <summary>Acquires the lock, or returns null if it is already held.</summary>
    internal static DirectoryLock? TryAcquire(IDisk disk, string directory)
    {
        var path = Path.Join(directory, FileName);
        var isNew = !disk.FileExists(path);
        return disk.TryLock(path) is { } handle ? new DirectoryLock(disk, path, handle, isNew) : null;
    }

    /// <summary>Keeps the lock file. Without this call, a file that was created for this lock is deleted on disposal.</summary>
    internal void Keep() => _deleteOnDispose = false;

    /// <summary>Releases the lock. Later calls do nothing.</summary>
    public void Dispose()
    {
        try
        {
            if (_deleteOnDispose)
            {
                // The file is deleted while it is still locked. Another process that has already opened it sees that it is unlinked, and
                // creates a new lock file.
                _deleteOnDispose = false;
                _disk.Delete(_path);
            }
        }
        catch (IOException)
        {
            // The empty file is harmless.
        }
        finally
        {
            _handle.Dispose();
        }
    }
}
