using System.Text.RegularExpressions;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement.WindowsFiles;

/// <summary>
/// Lets open files be renamed, replaced and deleted on Windows, as on Unix. Windows cannot rename a directory with open files or replace an
/// open file, and a deleted file may keep its name until it is closed. So a rename waits for the running calls of the affected files,
/// closes them and opens them again. An open file that is deleted or replaced first gets another name, outside its partition directory.
/// Thread-safe.
/// </summary>
internal sealed partial class WindowsDisk(IDisk disk) : IDisk
{
    private const string UnlinkedPrefix = ".unlinked-";
    private const int CopyBytes = 64 << 10;
    private readonly OpenPaths _paths = new();
    private long _unlinkedCount;

    /// <summary>Wraps a real disk on Windows, and returns it unchanged on other systems.</summary>
    public static IDisk WrapIfNeeded(IDisk disk) => OperatingSystem.IsWindows() ? new WindowsDisk(disk) : disk;

    /// <inheritdoc/>
    public IDiskFile Open(string path, FileOpen mode)
    {
        using var reservation = _paths.Reserve(path);
        var file = new ReopenableFile(disk, _paths, path, mode);
        _paths.Add(file);
        return file;
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        using var reservation = _paths.Reserve(from, to);
        if (_paths.Find(to) is not { Count: > 0 } replaced || !disk.FileExists(from) || !disk.FileExists(to))
        {
            Move(from, to);
        }
        else if (to.EndsWith(".deleted", StringComparison.Ordinal))
        {
            // The target is a segment that already awaits its deletion, so a crash may leave the name unused.
            Unlink(to, to);
            Move(from, to);
        }
        else
        {
            Replace(from, to, replaced);
        }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        using var reservation = _paths.Reserve(path);
        if (_paths.Find(path).Count > 0 && disk.FileExists(path))
        {
            Unlink(path, path);
        }
        else
        {
            disk.Delete(path);
        }
    }

    /// <inheritdoc/>
    public void DeleteDirectory(string path)
    {
        using var reservation = _paths.Reserve(path);
        foreach (var open in _paths.Find(path).Select(file => file.Path).Distinct().Where(disk.FileExists).ToList())
        {
            Unlink(open, path);
        }

        disk.DeleteDirectory(path);
    }

    /// <summary>Also makes the file's directory the place for the unlinked files below it, and deletes those that a crash left.</summary>
    public IDisposable? TryLock(string path)
    {
        if (disk.TryLock(path) is not { } held)
        {
            return null;
        }

        var root = Path.GetDirectoryName(path)!;
        _paths.AddRoot(root);
        try
        {
            disk.List(root).Where(IsUnlinked).ToList().ForEach(entry => disk.Delete(Path.Join(root, entry.Name)));
        }
        catch (IOException)
        {
            // The files only take up space, and the next startup retries.
        }

        return held;
    }

    /// <inheritdoc/>
    public bool IsReservedName(string name) => DeviceName().IsMatch(name);

    /// <inheritdoc/>
    public IReadOnlyList<DiskEntry> List(string path) => [.. disk.List(path).Where(entry => !IsUnlinked(entry))];

    /// <inheritdoc/>
    public bool FileExists(string path) => disk.FileExists(path);

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    /// <inheritdoc/>
    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    /// <inheritdoc/>
    public void SetReadOnly(string path) => disk.SetReadOnly(path);

    /// <inheritdoc/>
    public string RealPath(string path) => disk.RealPath(path);

    /// <inheritdoc/>
    public string GetIdentity(string path) => disk.GetIdentity(path);

    /// <inheritdoc/>
    public void SyncDirectory(string path) => disk.SyncDirectory(path);

    /// <inheritdoc/>
    public (long FreeBytes, long TotalBytes) GetSpace(string path) => disk.GetSpace(path);

    // Before Windows 11, these names refer to devices with any extension.
    [GeneratedRegex(@"^(con|prn|aux|nul|com[0-9]|lpt[0-9])(\.|$)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex DeviceName();

    private static bool IsUnlinked(DiskEntry entry) =>
        !entry.IsDirectory && entry.Name.StartsWith(UnlinkedPrefix, StringComparison.Ordinal);

    // Closes the files during a change, after which their contents are at or below another path.
    private static void Relocate(List<ReopenableFile> files, string from, string to, Action change)
    {
        files.ForEach(file => file.Suspend());
        try
        {
            change();
            files.ForEach(file => file.Path = to + file.Path[from.Length..]);
        }
        finally
        {
            files.ForEach(file => file.Resume());
        }
    }

    private void Move(string from, string to) => Relocate(_paths.Find(from), from, to, () => disk.Rename(from, to));

    // The replacement must be atomic, so the target cannot be moved away first. Its readers continue with a copy.
    private void Replace(string from, string to, List<ReopenableFile> replaced)
    {
        var copy = CreateUnlinkedPath(to);
        try
        {
            Relocate(replaced, to, copy, () =>
            {
                Copy(to, copy);
                Move(from, to);
            });
        }
        finally
        {
            disk.Delete(copy);
        }
    }

    // Windows removes the file when its last handle is closed.
    private void Unlink(string file, string deletedPath)
    {
        var unlinked = CreateUnlinkedPath(deletedPath);
        Move(file, unlinked);
        disk.Delete(unlinked);
    }

    private string CreateUnlinkedPath(string deletedPath)
    {
        var parent = Path.GetDirectoryName(deletedPath)!;
        while (true)
        {
            var path = Path.Join(_paths.FindRoot(parent) ?? parent, $"{UnlinkedPrefix}{Interlocked.Increment(ref _unlinkedCount)}.tmp");
            if (!disk.FileExists(path))
            {
                return path;
            }
        }
    }

    private void Copy(string from, string to)
    {
        using var source = disk.Open(from, FileOpen.Read);
        using var target = disk.Open(to, FileOpen.CreateOrTruncate);
        var buffer = new byte[CopyBytes];
        for (var position = 0L; source.Read(buffer, position) is > 0 and var count; position += count)
        {
            target.Write(buffer.AsSpan(0, count), position);
        }
    }
}
