using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// A disk for dry runs: it reads from a real disk, keeps all changes in memory and discards them when disposed. Suitable only for small
/// changes, such as opening a log. Owned by one thread.
/// </summary>
internal sealed class DryRunDisk(IDisk disk) : IDisk, IDisposable
{
    // The files that were opened or changed, by path; null for a deleted file.
    private readonly Dictionary<string, DryRunFile?> _changed = new(StringComparer.Ordinal);
    private readonly HashSet<string> _createdDirectories = new(StringComparer.Ordinal);
    private readonly List<IDiskFile> _opened = [];

    public IDiskFile Open(string path, FileOpen mode)
    {
        if (mode == FileOpen.CreateOrTruncate || (mode == FileOpen.OpenOrCreate && !FileExists(path)))
        {
            _changed[path] = new DryRunFile(path, null);
        }
        else if (!_changed.ContainsKey(path))
        {
            var file = disk.Open(path, FileOpen.Read);
            _opened.Add(file);
            _changed[path] = new DryRunFile(path, file);
        }

        return _changed[path] ?? throw new FileNotFoundException($"open {path}: the file was deleted", path);
    }

    public bool FileExists(string path) => _changed.TryGetValue(path, out var changed) ? changed is not null : disk.FileExists(path);

    public bool DirectoryExists(string path) => _createdDirectories.Contains(path) || disk.DirectoryExists(path);

    public void CreateDirectory(string path) => _createdDirectories.Add(path);

    public IReadOnlyList<DiskEntry> List(string path)
    {
        var entries = disk.DirectoryExists(path) || !_createdDirectories.Contains(path) ? disk.List(path) : [];
        var changed = _changed.Where(c => Path.GetDirectoryName(c.Key) == path).ToDictionary(c => Path.GetFileName(c.Key), c => c.Value);
        return [.. entries
            .Where(entry => !changed.ContainsKey(entry.Name))
            .Concat(changed.Where(c => c.Value is not null).Select(c => new DiskEntry(c.Key, false, c.Value!.Length, 0)))
            .OrderBy(entry => entry.Name, StringComparer.Ordinal)];
    }

    public void Rename(string from, string to)
    {
        var file = (DryRunFile)Open(from, FileOpen.Read);
        _changed[from] = null;
        _changed[to] = file;
    }

    public void Delete(string path) => _changed[path] = null;

    public void DeleteDirectory(string path) => throw new IOException($"rmdir {path}: not supported in a dry run");

    public void SyncDirectory(string path)
    {
    }

    public (long FreeBytes, long TotalBytes) GetSpace(string path) => disk.GetSpace(path);

    // Locking always succeeds, because nothing else can see this disk.
    public IDisposable? TryLock(string path) => new MemoryStream(0);

    public void Dispose() => _opened.ForEach(file => file.Dispose());

    /// <summary>A file that is read from the real disk until it is first modified.</summary>
    private sealed class DryRunFile(string path, IDiskFile? file) : IDiskFile
    {
        private byte[]? _bytes = file is null ? [] : null;
        private long _length = file?.Length ?? 0;

        public string Path => path;

        public long Length => _length;

        public int Read(Span<byte> buffer, long position)
        {
            var available = buffer[..(int)Math.Clamp(_length - position, 0, buffer.Length)];
            if (_bytes is null)
            {
                return file!.Read(available, position);
            }

            _bytes.AsSpan((int)Math.Min(position, _length), available.Length).CopyTo(available);
            return available.Length;
        }

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            CopyToMemory(Math.Max(_length, position + bytes.Length));
            bytes.CopyTo(_bytes.AsSpan((int)position));
        }

        public void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            foreach (var piece in pieces)
            {
                Write(piece.Span, position);
                position += piece.Length;
            }
        }

        public void Truncate(long length)
        {
            if (_bytes is null && length <= _length)
            {
                _length = length;
                return;
            }

            CopyToMemory(length);
        }

        public void Reserve(long length)
        {
        }

        public void Sync()
        {
        }

        // The dry-run disk closes the underlying files.
        public void Dispose()
        {
        }

        private void CopyToMemory(long length)
        {
            var bytes = new byte[length];
            Read(bytes.AsSpan(0, (int)Math.Min(length, _length)), 0);
            (_bytes, _length) = (bytes, length);
        }
    }
}
