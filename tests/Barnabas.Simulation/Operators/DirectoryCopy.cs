using Barnabas.Base.Seams;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Operators;

/// <summary>A snapshot of a directory, as <c>cp -r</c> would take it. Immutable.</summary>
internal sealed class DirectoryCopy
{
    private readonly List<string> _directories = [];

    /// <summary>An empty directory.</summary>
    public static DirectoryCopy Empty { get; } = new();

    /// <summary>The files, by relative path.</summary>
    public List<(string Path, byte[] Bytes)> Files { get; } = [];

    public static DirectoryCopy Take(SimDisk disk, string root)
    {
        var copy = new DirectoryCopy();
        disk.IsInspected = true;
        copy.Read(disk, root, "");
        disk.IsInspected = false;
        return copy;
    }

    /// <summary>Returns this copy without a file or a subdirectory.</summary>
    public DirectoryCopy Without(string path)
    {
        var copy = new DirectoryCopy();
        copy._directories.AddRange(_directories.Where(directory => directory != path));
        copy.Files.AddRange(Files.Where(file => file.Path != path && Path.GetDirectoryName(file.Path) != path));
        return copy;
    }

    /// <summary>Replaces a directory with this copy.</summary>
    public void Restore(SimDisk disk, string root)
    {
        disk.DeleteDirectory(root);
        disk.CreateDirectory(root);
        _directories.ForEach(path => disk.CreateDirectory(Path.Join(root, path)));
        foreach (var (path, bytes) in Files)
        {
            using var file = disk.Open(Path.Join(root, path), FileOpen.CreateOrTruncate);
            file.Write(bytes, 0);
        }

        disk.SyncAll();
    }

    private void Read(SimDisk disk, string root, string relativePath)
    {
        foreach (var entry in disk.List(Path.Join(root, relativePath)))
        {
            var path = Path.Join(relativePath, entry.Name);
            if (entry.IsDirectory)
            {
                _directories.Add(path);
                Read(disk, root, path);
                continue;
            }

            using var file = disk.Open(Path.Join(root, path), FileOpen.Read);
            var bytes = new byte[file.Length];
            file.Read(bytes, 0);
            Files.Add((path, bytes));
        }
    }
}
