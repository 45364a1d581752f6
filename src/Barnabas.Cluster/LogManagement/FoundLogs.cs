using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>An open log that was found at startup.</summary>
/// <param name="TopicId">The log's topic ID, or null if the log does not record one.</param>
/// <param name="Log">The recovered log, not yet in use.</param>
/// <param name="Directory">The log directory.</param>
public sealed record FoundLog(Uuid? TopicId, PartitionLog Log, ReplicaDirectory Directory);

/// <summary>The logs found at startup that no replica has claimed yet. Owned by <see cref="ReplicaOpener"/>.</summary>
internal sealed class FoundLogs
{
    private readonly HashSet<TopicPartition> _closed = [];
    private readonly Dictionary<TopicPartition, List<(ReplicaDirectory Directory, PartitionDirectory Partition)>> _unclaimed = [];

    // Keyed by directory name, regardless of topic ID.
    private readonly Dictionary<TopicPartition, List<FoundLog>> _byName = [];

    /// <summary>Starts with the partition directories that cannot be opened or have no readable topic ID.</summary>
    public FoundLogs(ReplicaDirectories directories)
    {
        foreach (var directory in directories.All)
        {
            foreach (var partition in directory.Files.Partitions.Where(partition => partition.Error is not null))
            {
                AddClosed(directory, partition);
            }
        }
    }

    /// <summary>
    /// Whether an unopened directory may belong to the partition, in which case recreating the partition would lose data.
    /// </summary>
    public bool IsClosed(TopicPartition name) => _closed.Contains(name);

    /// <summary>Adds a directory that could not be opened.</summary>
    public void AddClosed(ReplicaDirectory directory, PartitionDirectory partition)
    {
        _closed.Add(partition.Partition);
        directory.Unopened = [.. directory.Unopened, partition.Partition];
        _unclaimed[partition.Partition] = [.. _unclaimed.GetValueOrDefault(partition.Partition, []), (directory, partition)];
    }

    public void Add(FoundLog found)
    {
        if (!_byName.TryGetValue(found.Log.Partition, out var logs))
        {
            _byName[found.Log.Partition] = logs = [];
        }

        logs.Add(found);
    }

    /// <summary>Closes a log that must not be used. It then counts as unopened.</summary>
    public void Close(FoundLog found)
    {
        // The next startup trusts the log if its directory shuts down cleanly.
        found.Directory.Health.Guard(found.Log.Close);
        found.Log.Abandon();
        found.Directory.Unopened = [.. found.Directory.Unopened, found.Log.Partition];
        _closed.Add(found.Log.Partition);
    }

    /// <summary>
    /// Removes and returns the logs of a partition that is assigned to this node. Those of other topics with its name are passed to
    /// <paramref name="stray"/>, which must rename their directories before the name is reused. Its unopened directories are not drained.
    /// </summary>
    public List<FoundLog> Claim(TopicPartition name, Uuid topicId, Action<FoundLog> stray)
    {
        _unclaimed.Remove(name);
        if (!_byName.Remove(name, out var logs))
        {
            return [];
        }

        logs.FindAll(found => found.TopicId != topicId).ForEach(stray);
        return logs.FindAll(found => found.TopicId == topicId);
    }

    /// <summary>Passes all unclaimed logs and directories to the callbacks.</summary>
    public void Drain(Action<FoundLog> stray, Action<ReplicaDirectory, PartitionDirectory> closed)
    {
        foreach (var (directory, partition) in _unclaimed.Values.SelectMany(directories => directories))
        {
            closed(directory, partition);
            _closed.Remove(partition.Partition);
            directory.Unopened = [.. directory.Unopened.Where(name => name != partition.Partition)];
        }

        foreach (var found in _byName.Values.SelectMany(logs => logs))
        {
            stray(found);
        }

        _unclaimed.Clear();
        _byName.Clear();
        _byName.TrimExcess();
    }
}
