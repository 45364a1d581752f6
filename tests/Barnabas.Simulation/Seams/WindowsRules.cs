using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// What Windows denies while files are open, even with FILE_SHARE_DELETE: replacing such a file, and renaming or deleting its directory. A
/// deleted file also keeps its name until it is closed, as on volumes without POSIX deletion. Owned by its <see cref="SimDisk"/>.
/// </summary>
internal sealed class WindowsRules
{
    private readonly Dictionary<SimEntry, int> _handles = [];
    private readonly List<(SimFolder Folder, string Name, SimEntry File)> _deleted = [];

    /// <summary>Returns whether a run's disks behave as on Windows.</summary>
    public static bool AppliesTo(ulong seed) => seed % 4 == 2 || Environment.GetEnvironmentVariable("BARNABAS_SIM_WINDOWS") == "1";

    public void OnOpened(SimEntry file) => _handles[file] = _handles.GetValueOrDefault(file) + 1;

    public void OnClosed(SimEntry file)
    {
        if (--_handles[file] == 0)
        {
            _handles.Remove(file);
            _deleted.RemoveAll(deleted => deleted.File == file);
        }
    }

    public void OnDeleted(SimFolder folder, string name, SimEntry file)
    {
        if (IsOpen(file))
        {
            _deleted.Add((folder, name, file));
        }
    }

    /// <summary>Throws if a deleted file that is still open has the name.</summary>
    public void VerifyName(SimFolder folder, string name, string path)
    {
        if (_deleted.Exists(deleted => deleted.Folder == folder && deleted.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            throw new DiskAccessException($"{path}: the deleted file is still open");
        }
    }

    /// <summary>Throws if the entry is or contains an open file.</summary>
    public void VerifyClosed(SimEntry? entry, string path)
    {
        if (entry is not null && IsOpen(entry))
        {
            throw new DiskAccessException($"{path}: a file is open");
        }
    }

    private bool IsOpen(SimEntry entry) =>
        entry is SimFolder folder
            ? _deleted.Exists(deleted => deleted.Folder == folder) || folder.Entries.Any(child => IsOpen(child.Value))
            : _handles.ContainsKey(entry);
}
