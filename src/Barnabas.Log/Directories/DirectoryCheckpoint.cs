using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>
/// One offset checkpoint file of a log directory, with its entries as of startup. Owned by the code that starts and stops the broker. After
/// <see cref="Prune"/>, any thread may read the entries, but writes must not overlap.
/// </summary>
public sealed class DirectoryCheckpoint
{
    private readonly IDisk _disk;
    private readonly Dictionary<TopicPartition, long> _loaded;

    /// <summary>Reads the file. A malformed file counts as empty, unless it has the log start offsets.</summary>
    internal DirectoryCheckpoint(IDisk disk, string path)
    {
        _disk = disk;
        Path = path;
        try
        {
            _loaded = OffsetCheckpoint.Read(disk, path);
            WasLoaded = _loaded.Count > 0 || disk.FileExists(path);
        }
        catch (CorruptLogException e) when (path.EndsWith(OffsetCheckpoint.LogStarts, StringComparison.Ordinal))
        {
            throw new CorruptLogException(
                $"{e.Message}. Repair the file, or delete it if records that DeleteRecords has removed may be delivered again",
                e
            );
        }
        catch (CorruptLogException e)
        {
            _loaded = [];
            Error = e.Message;
        }
    }

    public string Path { get; }

    /// <summary>Whether the file existed and was valid at startup.</summary>
    public bool WasLoaded { get; }

    /// <summary>Why the file was ignored at startup, or null.</summary>
    public string? Error { get; }

    /// <summary>Whether the file had entries at startup, including malformed ones.</summary>
    public bool HadEntries => _loaded.Count > 0 || Error is not null;

    /// <summary>Returns the partition's offset as of startup, or null.</summary>
    public long? FindLoaded(TopicPartition partition) => _loaded.TryGetValue(partition, out var offset) ? offset : null;

    /// <summary>Replaces the file. Blocks.</summary>
    public void Write(IEnumerable<PartitionOffset> offsets) => OffsetCheckpoint.Write(_disk, Path, offsets);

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
