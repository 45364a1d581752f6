using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Directories;
namespace Barnabas.Cluster.LogManagement;

/// <summary>An open log that was found at startup.</summary>
/// <param name="TopicId">The log's topic ID, or null if the log does not record one.</param>
/// <param name="Log">The recovered log, not yet in use.</param>
/// <param name="Place">The log directory.</param>
public sealed record FoundLog(Uuid? TopicId, PartitionLog Log, ReplicaDirectory Place);

/// <summary>The logs found at startup that no replica has claimed yet. Owned by <see cref="LocalReplicas"/>.</summary>
internal sealed class FoundLogs
{
    private readonly HashSet<TopicPartition> _asked = [];
    private readonly List<(ReplicaDirectory Place, PartitionDirectory Partition)> _closed;

    // Keyed by directory name, regardless of topic ID.
    private readonly Dictionary<TopicPartition, List<FoundLog>> _byName = [];

    /// <summary>Starts with the partition directories that cannot be opened or have no readable topic ID.</summary>
    public FoundLogs(ReplicaDirectories directories) =>
        _closed = [.. directories.All.SelectMany(d => d.Files.Partitions.Where(p => p.Fault is not null).Select(p => (d, p)))];

    /// <summary>
    /// Whether an unopened directory may belong to the partition, in which case recreating the partition would lose data.
    /// </summary>
    public bool IsClosed(TopicPartition name)
    {
        _asked.Add(name);
        return _closed.Exists(d => d.Partition.Partition == name);
    }

    /// <summary>Adds a directory that could not be opened.</summary>
    public void AddClosed(ReplicaDirectory place, PartitionDirectory partition) => _closed.Add((place, partition));

    public void Add(FoundLog found)
    {
        if (!_byName.TryGetValue(found.Log.Partition, out var same))
        {
            _byName[found.Log.Partition] = same = [];
        }

        same.Add(found);
    }

    /// <summary>
    /// Returns the partition's log, or null. A crash at the end of a move leaves two complete logs, and the metadata names the valid
    /// directory. All other logs with the name are passed to <paramref name="others"/>, which must rename them before the name is reused.
    /// </summary>
    public FoundLog? Claim(TopicPartition name, Uuid topicId, Uuid directoryId, Action<FoundLog> others)
    {
        if (!_byName.Remove(name, out var same))
        {
            return null;
        }

        var own = same.FindAll(f => f.TopicId == topicId);
        var claimed = own.Find(f => f.Place.Id == directoryId) ?? (own.Count > 0 ? own[0] : null);
        same.FindAll(f => f != claimed).ForEach(others);
        return claimed;
    }

    /// <summary>Passes all unclaimed logs and directories to the callbacks.</summary>
    public void Drain(Action<FoundLog> stray, Action<ReplicaDirectory, PartitionDirectory> closed)
    {
        foreach (var (place, partition) in _closed.Where(d => !_asked.Contains(d.Partition.Partition)).ToList())
        {
            closed(place, partition);
            _closed.Remove((place, partition));
        }

        foreach (var found in _byName.Values.SelectMany(same => same))
        {
            stray(found);
        }

        _byName.Clear();
    }
}
