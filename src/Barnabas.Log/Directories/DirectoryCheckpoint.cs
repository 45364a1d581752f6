using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>
/// One offset checkpoint file of a log directory, with its entries as of startup. Owned by the code that starts and stops the broker. After
/// <see cref="Prune"/>, any thread may read the entries, but writes must not overlap.
/// </summary>
public sealed class DirectoryCheckpoint
{
    private readonly IDisk _disk;
    private readonly string _path;
    private readonly Dictionary<TopicPartition, long> _loaded;

    internal DirectoryCheckpoint(IDisk disk, string path)
    {
        (_disk, _path) = (disk, path);
        _loaded = OffsetCheckpoint.Read(disk, path);
    }

    /// <summary>Whether the file had entries at startup.</summary>
    public bool HadEntries => _loaded.Count > 0;

    /// <summary>Returns the partition's offset as of startup, or null.</summary>
    public long? FindLoaded(TopicPartition partition) => _loaded.TryGetValue(partition, out var offset) ? offset : null;

    /// <summary>Replaces the file. Blocks.</summary>
    public void Write(IEnumerable<PartitionOffset> offsets) => OffsetCheckpoint.Write(_disk, _path, offsets);

    /// <summary>Removes the entries of all other partitions. Blocks.</summary>
    internal void Prune(IReadOnlySet<TopicPartition> partitions)
    {
        var stale = _loaded.Keys.Where(partition => !partitions.Contains(partition)).ToList();
        if (stale.Count > 0)
        {
            stale.ForEach(partition => _loaded.Remove(partition));
            Write(_loaded.Select(offset => new PartitionOffset(offset.Key, offset.Value)));
        }
    }
}
