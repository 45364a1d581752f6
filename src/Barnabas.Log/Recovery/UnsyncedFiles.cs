using Barnabas.Base.Seams;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Makes the page cache and the disk agree on the files that an earlier process may not have synced. The cache has two kinds of pages that
/// the disk lacks. A killed process leaves dirty ones, which may hold acknowledged records, and which a sync writes. A failed write-back
/// leaves clean ones, which no sync writes, and which must be dropped before a recovery reads the file. Stateless; blocks.
/// </summary>
internal static class UnsyncedFiles
{
    /// <summary>Makes later reads of a file return only durable bytes.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="path">The file.</param>
    /// <param name="isSynced">Whether its file system has been synced since the last write.</param>
    internal static void Settle(IDisk disk, string path, bool isSynced)
    {
        using var file = disk.Open(path, FileOpen.ReadWrite);
        if (!isSynced)
        {
            file.Sync();
        }

        file.DropCachedPages();
    }
}
