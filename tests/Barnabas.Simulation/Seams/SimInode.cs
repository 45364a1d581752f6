using Barnabas.Base.Seams;
using Barnabas.Log.Journal;

namespace Barnabas.Simulation.Seams;

/// <summary>A file or a directory.</summary>
internal abstract class SimEntry
{
    /// <summary>Makes the entry and everything below it durable.</summary>
    public abstract void SyncAll();

    /// <summary>Makes a file's contents or a directory's entries durable.</summary>
    public abstract void Sync();
}

/// <summary>A file's visible contents, its durable contents, and the ordered unsynced changes between them.</summary>
internal sealed class SimInode : SimEntry
{
    private readonly List<Change> _unsynced = [];
    private byte[] _bytes = [];
    private byte[] _durable = [];
    private int _length,
        _durableLength;

    public int Length => _length;

    /// <summary>The length up to which space is preallocated.</summary>
    public long ReservedLength { get; set; }

    public long ModifiedMs { get; set; }

    public SimPageCache Pages { get; } = new();

    public int Read(Span<byte> buffer, long position)
    {
        var count = (int)Math.Clamp(_length - position, 0, buffer.Length);
        _bytes.AsSpan((int)Math.Min(position, _length), count).CopyTo(buffer);
        return count;
    }

    public void Write(ReadOnlySpan<byte> bytes, long position, long number)
    {
        Pages.Load(position, bytes.Length);
        _unsynced.Add(new Change(number, (int)position, bytes.ToArray()));
        Apply(ref _bytes, ref _length, _unsynced[^1], bytes.Length);
    }

    public void Truncate(long length, long number)
    {
        ReservedLength = 0;
        _unsynced.Add(new Change(number, (int)length, null));
        Apply(ref _bytes, ref _length, _unsynced[^1], 0);
    }

    /// <inheritdoc/>
    public override void Sync()
    {
        foreach (var change in _unsynced)
        {
            Apply(ref _durable, ref _durableLength, change, change.Bytes?.Length ?? 0);
        }

        _unsynced.Clear();
    }

    /// <inheritdoc/>
    public override void SyncAll() => Sync();

    /// <summary>Adds the sequence numbers of the unsynced changes to the list.</summary>
    public void AddUnsynced(List<long> numbers) => numbers.AddRange(_unsynced.Select(change => change.Number));

    /// <summary>
    /// Applies a power loss. Keeps the changes before number <paramref name="firstLost"/>, and possibly a part of that change.
    /// </summary>
    public void LosePower(long firstLost, Randomness random, bool mayPad)
    {
        if (_unsynced.Count == 0)
        {
            return;
        }

        foreach (var change in _unsynced)
        {
            if (change.Number < firstLost)
            {
                Apply(ref _durable, ref _durableLength, change, change.Bytes?.Length ?? 0);
            }
            else if (change.Number == firstLost && change.Bytes is { Length: > 0 })
            {
                Tear(ref _durable, ref _durableLength, change, random, mayPad);
            }
        }

        _bytes = _durable[.._durableLength];
        _length = _durableLength;
        _unsynced.Clear();
    }

    // The last write may be partial, and the file may have grown to its full length with zeros in place of the remainder.
    private static void Tear(ref byte[] bytes, ref int length, Change change, Randomness random, bool mayPad)
    {
        Apply(ref bytes, ref length, change, random.Next(change.Bytes!.Length));
        if (random.Chance(0.3) && mayPad)
        {
            Apply(ref bytes, ref length, new Change(0, Math.Max(length, change.Position + change.Bytes.Length), null), 0);
        }
    }

    private static void Apply(ref byte[] bytes, ref int length, Change change, int count)
    {
        if (change.Bytes is null)
        {
            Resize(ref bytes, ref length, change.Position);
            return;
        }

        if (count > 0)
        {
            Resize(ref bytes, ref length, Math.Max(length, change.Position + count));
            change.Bytes.AsSpan(0, count).CopyTo(bytes.AsSpan(change.Position));
        }
    }

    private static void Resize(ref byte[] bytes, ref int length, int to)
    {
        if (to > bytes.Length)
        {
            Array.Resize(ref bytes, Math.Max(to, bytes.Length * 2));
        }

        if (to < length)
        {
            bytes.AsSpan(to, length - to).Clear();
        }

        length = to;
    }

    /// <summary>A write, or a truncation if there are no bytes. Changes are numbered across the whole disk.</summary>
    private readonly record struct Change(long Number, int Position, byte[]? Bytes);
}

/// <summary>A directory's visible entries and its durable entries.</summary>
internal sealed class SimFolder : SimEntry
{
    private readonly List<(string Name, SimEntry? Node, string? From)> _unsynced = [];
    private SortedDictionary<string, SimEntry> _entries = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, SimEntry> _durable = new(StringComparer.Ordinal);

    public IEnumerable<KeyValuePair<string, SimEntry>> Entries => _entries;

    public SimEntry? Find(string name) => _entries.GetValueOrDefault(name);

    /// <summary>Adds or replaces an entry, or removes it if the node is null.</summary>
    public void Set(string name, SimEntry? node) => Record((name, node, null));

    /// <summary>Renames an entry, replacing any entry with the new name.</summary>
    public void Rename(string from, string to) => Record((to, _entries[from], from));

    /// <inheritdoc/>
    public override void Sync()
    {
        _unsynced.ForEach(change => Apply(_durable, change));
        _unsynced.Clear();
    }

    /// <inheritdoc/>
    public override void SyncAll()
    {
        Sync();
        foreach (var (_, node) in _entries)
        {
            node.SyncAll();
        }
    }

    /// <summary>
    /// Applies a power loss. Keeps a prefix of the directory's changes, and a prefix of the writes across all of its files. Losing an
    /// earlier write while keeping a later one would be indistinguishable from corruption.
    /// </summary>
    public void LosePower(Randomness random, bool mayPad = true)
    {
        var kept = random.Next(_unsynced.Count + 1);
        foreach (var change in _unsynced.Take(kept))
        {
            Apply(_durable, change);
        }

        _unsynced.Clear();
        _entries = new SortedDictionary<string, SimEntry>(_durable, StringComparer.Ordinal);
        var numbers = new List<long>();
        var files = _entries.Values.OfType<SimInode>().ToList();
        files.ForEach(file => file.AddUnsynced(numbers));
        numbers.Sort();
        var at = random.Next(numbers.Count + 1);
        files.ForEach(file => file.LosePower(at < numbers.Count ? numbers[at] : long.MaxValue, random, mayPad));

        // For the same reason, a segment is not padded with zeros if the shared journal can append later writes to it.
        var journal = Find(JournalFormat.DirectoryName);
        foreach (var folder in _entries.Values.OfType<SimFolder>())
        {
            folder.LosePower(random, mayPad: journal is null || folder == journal);
        }
    }

    private void Record((string Name, SimEntry? Node, string? From) change)
    {
        _unsynced.Add(change);
        Apply(_entries, change);
    }

    private static void Apply(SortedDictionary<string, SimEntry> entries, (string Name, SimEntry? Node, string? From) change)
    {
        if (change.From is not null)
        {
            entries.Remove(change.From);
        }

        if (change.Node is null)
        {
            entries.Remove(change.Name);
        }
        else
        {
            entries[change.Name] = change.Node;
        }
    }
}
