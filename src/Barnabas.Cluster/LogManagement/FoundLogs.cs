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
    private readonly ReplicaDirectories _directories;
    private readonly HashSet<TopicPartition> _closed = [];
    private readonly Dictionary<TopicPartition, List<(ReplicaDirectory Directory, PartitionDirectory Partition)>> _unclaimed = [];

    // Keyed by directory name, regardless of topic ID.
    private readonly Dictionary<TopicPartition, List<FoundLog>> _byName = [];

    /// <summary>Starts with the partition directories that cannot be opened or have no readable topic ID.</summary>
    public FoundLogs(ReplicaDirectories directories)
    {
        _directories = directories;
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

    /// <summary>Keeps the unopened directories with this name from being drained, because the partition is assigned to this node.</summary>
    public void KeepClosed(TopicPartition name) => _unclaimed.Remove(name);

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

    /// <summary>
    /// Closes and returns the partition's logs if none is in the assigned directory and another copy may be newer. They then count as
    /// unopened.
    /// </summary>
    public List<FoundLog> CloseIfAmbiguous(TopicPartition name, Uuid topicId, Uuid directoryId)
    {
        var matching = _byName.GetValueOrDefault(name)?.FindAll(f => f.TopicId == topicId) ?? [];
        if (matching.Exists(f => f.Directory.Id == directoryId) || !(IsClosed(name) || MayBeOutdated(matching, directoryId)))
        {
            return [];
        }

        foreach (var found in matching)
        {
            _byName[name].Remove(found);
            Close(found);
        }

        return matching;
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
    /// Returns the partition's log, or null. A crash at the end of a move leaves two complete logs, and the metadata names the valid
    /// directory. All other logs with the partition's name are passed to <paramref name="others"/>, which must rename their directories
    /// before the name is reused.
    /// </summary>
    public FoundLog? Claim(TopicPartition name, Uuid topicId, Uuid directoryId, Action<FoundLog> others)
    {
        if (!_byName.Remove(name, out var logs))
        {
            return null;
        }

        var matching = logs.FindAll(f => f.TopicId == topicId);
        var claimed = matching.Find(f => f.Directory.Id == directoryId) ?? (matching.Count > 0 ? matching[0] : null);
        logs.FindAll(f => f != claimed).ForEach(others);
        return claimed;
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

    // An empty mount point is formatted like a new disk, so only the marker distinguishes it from a partition that was moved by hand.
    private bool MayBeOutdated(List<FoundLog> copies, Uuid directoryId)
    {
        if (copies is not [var only] || _directories.MayBeUnavailable(directoryId))
        {
            return true;
        }

        try
        {
            return !_directories.IsOnline(directoryId) && only.Directory.Files.MoveMarker.Exists(only.Log.DirectoryPath);
        }
        catch (IOException)
        {
            return true;
        }
    }
}
