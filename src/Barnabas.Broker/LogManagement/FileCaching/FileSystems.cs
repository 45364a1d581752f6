using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement.FileCaching;

/// <summary>
/// The file systems that a node writes to. Each stays open from its first use, to report every later write-back error. Thread-safe.
/// </summary>
internal sealed class FileSystems(IDisk disk) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, FileSystemSync?> _byId = [];

    /// <summary>Returns the file system of a directory, or null if it cannot be synced as a whole. Blocks.</summary>
    public FileSystemSync? Find(string directory)
    {
        if (disk.GetFileSystemId(directory) is not (> 0 and var id))
        {
            return null;
        }

        lock (_gate)
        {
            if (!_byId.TryGetValue(id, out var found))
            {
                _byId[id] = found = disk.OpenFileSystem(directory) is { } opened ? new FileSystemSync(opened) : null;
            }

            return found;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            foreach (var fileSystem in _byId.Values)
            {
                fileSystem?.Dispose();
            }

            _byId.Clear();
        }
    }
}
