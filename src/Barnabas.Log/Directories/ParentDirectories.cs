using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>Makes the path to a new log directory durable. Stateless; blocks.</summary>
internal static class ParentDirectories
{
    // EINVAL and EROFS, which have these values on all Unix systems.
    private const int InvalidArgument = 22,
        ReadOnlyFileSystem = 30;

    /// <summary>
    /// Syncs every ancestor on the directory's file system. Any of them may be new, even if it already existed: the operator, or a startup
    /// that was killed, may have just created it.
    /// </summary>
    internal static void Sync(IDisk disk, string path)
    {
        var fileSystem = disk.GetFileSystemId(path);
        var parent = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(disk.RealPath(path)));
        for (; !string.IsNullOrEmpty(parent) && disk.GetFileSystemId(parent) == fileSystem; parent = Path.GetDirectoryName(parent))
        {
            try
            {
                disk.SyncDirectory(parent);
            }
            catch (IOException e) when (e is DiskAccessException or { HResult: InvalidArgument or ReadOnlyFileSystem })
            {
                // The broker's user needs no permission to read an ancestor, and a read-only ancestor has no new entry.
            }
        }
    }
}
