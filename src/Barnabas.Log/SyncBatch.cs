using Barnabas.Base.Seams;

namespace Barnabas.Log;

/// <summary>
/// Collects the changes to many partition directories, and makes them durable with shared syncs. Used once. Owned by one thread; blocks.
/// </summary>
internal sealed class SyncBatch(IDisk disk) : IDisposable
{
    /// <summary>The suffix of a file until it replaces its target.</summary>
    internal const string Temporary = ".tmp";
    private readonly List<IDiskFile> _written = [];
    private readonly List<IDiskFile> _borrowed = [];
    private readonly List<string> _replaced = [];
    private readonly List<string> _directories = [];

    /// <summary>Writes a file in place. Use it only for a file that recovery does not trust after a crash.</summary>
    internal void Write(string path, ReadOnlySpan<byte> bytes)
    {
        _written.Add(disk.OpenCached(path, FileOpen.CreateOrTruncate));
        _written[^1].Write(bytes, 0);
    }

    /// <summary>Replaces a file atomically. The new contents get the name only after all files of the batch are durable.</summary>
    internal void Replace(string path, ReadOnlySpan<byte> bytes)
    {
        Write(path + Temporary, bytes);
        _replaced.Add(path);
    }

    /// <summary>Adds a file to sync, which the caller keeps open.</summary>
    internal void Sync(IDiskFile file) => _borrowed.Add(file);

    /// <summary>Adds a directory to sync.</summary>
    internal void SyncDirectory(string path) => _directories.Add(path);

    /// <summary>Syncs the files, renames the replacements, then syncs the directories.</summary>
    internal void Commit()
    {
        FaultPoint.Here("batch.before-sync");
        disk.SyncAll([.. _borrowed, .. _written], _replaced.Count == 0 ? _directories : []);
        Dispose();
        if (_replaced.Count > 0)
        {
            foreach (var path in _replaced)
            {
                FaultPoint.Here("batch.before-rename");
                disk.Rename(path + Temporary, path);
            }

            FaultPoint.Here("batch.before-directory-sync");
            disk.SyncAll([], _directories);
        }
    }

    /// <summary>Closes the files that the batch has written.</summary>
    public void Dispose()
    {
        _written.ForEach(file => file.Dispose());
        _written.Clear();
    }
}
