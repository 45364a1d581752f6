using Barnabas.Base.Seams;
using Barnabas.Log.Journal;

namespace Barnabas.Simulation.Seams;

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
    /// Applies a power loss. Keeps a prefix of the directory's changes. Of the writes to its files, it keeps a prefix, or any sectors if
    /// the disk <paramref name="reorders"/>.
    /// </summary>
    public void LosePower(Randomness random, bool reorders, bool mayPad = true)
    {
        var kept = random.Next(_unsynced.Count + 1);
        foreach (var change in _unsynced.Take(kept))
        {
            Apply(_durable, change);
        }

        _unsynced.Clear();
        _entries = new SortedDictionary<string, SimEntry>(_durable, StringComparer.Ordinal);
        var files = _entries.Values.OfType<SimInode>().ToList();
        if (reorders)
        {
            files.ForEach(file => file.LosePowerInAnyOrder(random));
        }
        else
        {
            var numbers = new List<long>();
            files.ForEach(file => file.AddUnsynced(numbers));
            numbers.Sort();
            var at = random.Next(numbers.Count + 1);
            files.ForEach(file => file.LosePower(at < numbers.Count ? numbers[at] : long.MaxValue, random, mayPad));
        }

        // A disk that keeps the order leaves no hole, so a segment is not padded if the shared journal can append later writes to it.
        var journal = Find(JournalFormat.DirectoryName);
        foreach (var folder in _entries.Values.OfType<SimFolder>())
        {
            folder.LosePower(random, reorders, mayPad: journal is null || folder == journal);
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
