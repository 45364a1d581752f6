namespace Barnabas.Broker.LogManagement.FileCaching;

/// <summary>
/// A directory that contains cached files. Its lock is held while one of them is opened, renamed or deleted, so a path is never opened
/// after it has come to name another file. Thread-safe: <see cref="CachingDisk"/> guards the list with its own lock.
/// </summary>
internal sealed class CachedFolder(string path, FileSystemSync? fileSystem)
{
    public string Path { get; set; } = path;

    /// <summary>The directory's file system, or null if it cannot be synced as a whole.</summary>
    public FileSystemSync? FileSystem => fileSystem;

    /// <summary>The cached files that still have a name in this directory.</summary>
    public List<CachedFile> Files { get; } = new(1);
}
