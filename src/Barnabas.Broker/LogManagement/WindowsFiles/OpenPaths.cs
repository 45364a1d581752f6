namespace Barnabas.Broker.LogManagement.WindowsFiles;

/// <summary>
/// The open files of a <see cref="WindowsDisk"/>, and the paths that are being opened or changed. Paths are compared as written, because a
/// node derives them all from its configured directories. No disk call runs under the lock. Thread-safe.
/// </summary>
internal sealed class OpenPaths
{
    private readonly object _gate = new();
    private readonly HashSet<ReopenableFile> _files = [];
    private readonly HashSet<string> _roots = [];
    private readonly List<string> _reserved = [];

    /// <summary>Waits until no other thread opens or changes anything at, above or below the paths, and then excludes that.</summary>
    public Reservation Reserve(params string[] paths)
    {
        lock (_gate)
        {
            while (_reserved.Exists(other => paths.Any(path => IsWithin(path, other) || IsWithin(other, path))))
            {
                Monitor.Wait(_gate);
            }

            _reserved.AddRange(paths);
            return new Reservation(this, paths);
        }
    }

    /// <summary>Adds a file, whose path must be reserved.</summary>
    public void Add(ReopenableFile file)
    {
        lock (_gate)
        {
            _files.Add(file);
        }
    }

    /// <summary>Removes a closed file.</summary>
    public void Remove(ReopenableFile file)
    {
        lock (_gate)
        {
            _files.Remove(file);
        }
    }

    /// <summary>Returns the open files at or below a reserved path.</summary>
    public List<ReopenableFile> Find(string path)
    {
        lock (_gate)
        {
            return [.. _files.Where(file => IsWithin(file.Path, path))];
        }
    }

    /// <summary>Adds a log directory.</summary>
    public void AddRoot(string directory)
    {
        lock (_gate)
        {
            _roots.Add(directory);
        }
    }

    /// <summary>Returns the log directory that contains a path, or null.</summary>
    public string? FindRoot(string path)
    {
        lock (_gate)
        {
            return _roots.FirstOrDefault(root => IsWithin(path, root));
        }
    }

    private static bool IsWithin(string path, string outer) =>
        path.StartsWith(outer, StringComparison.Ordinal)
        && (path.Length == outer.Length || path[outer.Length] is '/' or '\\' || Path.EndsInDirectorySeparator(outer));

    /// <summary>Holds paths until it is disposed.</summary>
    public readonly struct Reservation(OpenPaths owner, string[] paths) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose()
        {
            lock (owner._gate)
            {
                owner._reserved.RemoveAll(paths.Contains);
                Monitor.PulseAll(owner._gate);
            }
        }
    }
}
