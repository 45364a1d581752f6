using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// A disk for dry runs: it reads from a real disk, keeps all changes in memory and discards them when disposed. A changed file stays in
/// memory from its first changed byte on. Owned by one thread.
/// </summary>
internal sealed class DryRunDisk(IDisk disk) : IDisk, IDisposable
{
    // The files that were opened or changed, by path; null for a deleted file.
    private readonly Dictionary<string, DryRunFile?> _changed = new(StringComparer.Ordinal);
    private readonly HashSet<string> _createdDirectories = new(StringComparer.Ordinal);
    private readonly HashSet<string> _deletedDirectories = new(StringComparer.Ordinal);
    private readonly List<IDiskFile> _opened = [];

    /// <summary>Returns whether a file has been opened, so that this disk may have changes to it.</summary>
    public bool HasOpened(string path) => _changed.GetValueOrDefault(path) is not null;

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

    public bool DirectoryExists(string path) =>
        !_deletedDirectories.Contains(path) && (_createdDirectories.Contains(path) || disk.DirectoryExists(path));

    public void CreateDirectory(string path) => _createdDirectories.Add(path);

    public IReadOnlyList<DiskEntry> List(string path)
    {
        var entries = disk.DirectoryExists(path) || !_createdDirectories.Contains(path) ? disk.List(path) : [];
        var changed = _changed.Where(c => Path.GetDirectoryName(c.Key) == path).ToDictionary(c => Path.GetFileName(c.Key), c => c.Value);
        return
        [
            .. entries
                .Where(entry => !changed.ContainsKey(entry.Name))
                .Concat(changed.Where(c => c.Value is not null).Select(c => new DiskEntry(c.Key, false, c.Value!.Length, 0)))
                .OrderBy(entry => entry.Name, StringComparer.Ordinal),
        ];
    }

    public void Rename(string from, string to)
    {
        var file = (DryRunFile)Open(from, FileOpen.Read);
        _changed[from] = null;
        _changed[to] = file;
    }

    public void Delete(string path) => _changed[path] = null;

    public void DeleteDirectory(string path) => _deletedDirectories.Add(path);

    public void SyncDirectory(string path) { }

    public (long FreeBytes, long TotalBytes) GetSpace(string path) => disk.GetSpace(path);

    // Locking always succeeds, because nothing else can see this disk.
    public IDisposable? TryLock(string path) => new MemoryStream(0);

    public void Dispose() => _opened.ForEach(file => file.Dispose());

    /// <summary>A file that is read from the real disk below its first modified byte.</summary>
    private sealed class DryRunFile(string path, IDiskFile? file) : IDiskFile
    {
        private byte[] _tail = [];
        private long _tailStart = file?.Length ?? 0;

        public string Path => path;

        public long Length => _tailStart + _tail.Length;

        public int Read(Span<byte> buffer, long position)
        {
            var available = buffer[..(int)Math.Clamp(Length - position, 0, buffer.Length)];
            var fileBytes = (int)Math.Clamp(_tailStart - position, 0, available.Length);
            if (fileBytes > 0 && file!.Read(available[..fileBytes], position) is var read && read < fileBytes)
            {
                return read;
            }

            if (fileBytes < available.Length)
            {
                _tail.AsSpan((int)(position + fileBytes - _tailStart), available.Length - fileBytes).CopyTo(available[fileBytes..]);
            }

            return available.Length;
        }

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            KeepInMemory(Math.Min(_tailStart, position), Math.Max(Length, position + bytes.Length));
            bytes.CopyTo(_tail.AsSpan((int)(position - _tailStart)));
        }

        public void Write(ReadOnlySpan<BytePiece> pieces, long position)
        {
            foreach (var piece in pieces)
            {
                Write(piece.Span, position);
                position += piece.Length;
            }
        }

        public void Truncate(long length) => KeepInMemory(Math.Min(_tailStart, length), length);

        public void Reserve(long length) { }

        public void Sync() { }

        // The dry-run disk closes the underlying files.
        public void Dispose() { }

        private void KeepInMemory(long start, long end)
        {
            if (start != _tailStart || end != Length)
            {
                var tail = new byte[end - start];
                Read(tail, start);
                _tail = tail;
                _tailStart = start;
            }
        }
    }
}
