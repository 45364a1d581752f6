using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>A partition directory that is no longer wanted. Its log is abandoned.</summary>
/// <param name="Directory">The log directory.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Path">The partition directory.</param>
/// <param name="DeleteDelayMs">The time until its files are deleted, or null to keep them as stray.</param>
internal sealed record UnwantedDirectory(ReplicaDirectory Directory, TopicPartition Partition, string Path, long? DeleteDelayMs)
{
    /// <summary>Returns whether the path still holds the unwanted log. If it is null, a denied rename waits for the next startup.</summary>
    public Func<bool>? CanRetry { get; init; }

    /// <summary>Whether an earlier rename has failed.</summary>
    public bool IsRetry { get; init; }
}

/// <summary>
/// Renames unwanted partition directories in batches that share a sync, and removes them later. Partition directories in an offline log
/// directory are left for the next startup. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class DirectoryDisposal(LocalReplicasDependencies dependencies)
{
    // A leader change waits for at most this many renames and one sync.
    private const int MaxBatch = 250;
    private const long RetryMs = 30_000;
    private const long ShortageRetryMs = 1_000;
    private readonly Queue<(UnwantedDirectory Unwanted, Action? Done)> _queued = new();
    private readonly HashSet<ActionTimer> _removals = [];
    private readonly Dictionary<TopicPartition, HashSet<string>> _stalledPaths = [];
    private bool _isScheduled;
    private bool _isStopped; // read by the removal loop

    /// <summary>Queues a directory. <paramref name="done"/> runs once its name may be reused.</summary>
    public void Add(UnwantedDirectory unwanted, Action? done = null)
    {
        _queued.Enqueue((unwanted, done));
        Schedule();
    }

    /// <summary>
    /// Returns whether a directory of the partition awaits resources for its rename. A new replica would adopt its files, or become a
    /// second copy in another log directory.
    /// </summary>
    public bool IsStalled(TopicPartition partition) => _stalledPaths.ContainsKey(partition);

    /// <summary>Renames all queued directories now.</summary>
    public void Flush()
    {
        while (_queued.Count > 0)
        {
            RunBatch();
        }
    }

    /// <summary>Marks a replica's directory for deletion now, and removes it after a delay.</summary>
    public void Delete(Replica replica, long delayMs, Func<bool> canRetry)
    {
        var directory = dependencies.Directories.GetDirectory(replica);
        directory.PartitionCount--;
        Add(new UnwantedDirectory(directory, replica.Partition, replica.Log.DirectoryPath, delayMs) { CanRetry = canRetry });
        Flush();
    }

    /// <summary>Queues a log that is not assigned to this node, to be marked as stray. No data is deleted.</summary>
    public void MarkStray(FoundLog found)
    {
        found.Log.Abandon();
        Add(new UnwantedDirectory(found.Directory, found.Log.Partition, found.Log.DirectoryPath, null));
    }

    /// <summary>Queues an unopened partition directory, to be marked as stray.</summary>
    public void MarkStray(ReplicaDirectory directory, PartitionDirectory stray) =>
        Add(new UnwantedDirectory(directory, stray.Partition, stray.Path, null));

    /// <summary>Deletes an unneeded copy of a partition. Its name may be reused immediately.</summary>
    public void Discard(ReplicaDirectory directory, PartitionDirectory copy)
    {
        Add(new UnwantedDirectory(directory, copy.Partition, copy.Path, DeleteDelayMs: 0));
        Flush();
    }

    /// <summary>Deletes the <see cref="MoveMarker"/> of a log that is the partition's current copy.</summary>
    public void Keep(ReplicaDirectory directory, PartitionLog log) =>
        RunDiskOperation(directory, $"deleting {MoveMarker.FileName} of {log.Partition}", () => directory.Files.MoveMarker.Delete(log));

    /// <summary>Removes a renamed directory after a delay.</summary>
    public void RemoveLater(ReplicaDirectory directory, string path, long delayMs) =>
        RunLater(delayMs, () => dependencies.Removals.Post(new ActionTask(() => Remove(directory, path))));

    /// <summary>
    /// Leaves pending removals to the next startup. <paramref name="stopped"/> runs on the owning loop once no removal is in progress.
    /// </summary>
    public void Stop(Action stopped)
    {
        Flush();
        foreach (var removal in _removals)
        {
            dependencies.Loop.Timers.Cancel(removal);
        }

        Volatile.Write(ref _isStopped, true);
        dependencies.Removals.Post(new ActionTask(() => dependencies.Loop.Post(new ActionTask(stopped))));
    }

    private void RunLater(long delayMs, Action action)
    {
        ActionTimer removal = null!;
        removal = new ActionTimer(() =>
        {
            _removals.Remove(removal);
            action();
        });
        _removals.Add(removal);
        dependencies.Loop.Timers.Set(removal, dependencies.Loop.DueIn(delayMs));
    }

    private void Retry(UnwantedDirectory unwanted, long delayMs) => RunLater(delayMs, () => Add(unwanted with { IsRetry = true }));

    private void Schedule()
    {
        if (!_isScheduled && _queued.Count > 0)
        {
            _isScheduled = true;
            dependencies.Loop.Post(
                new ActionTask(() =>
                {
                    _isScheduled = false;
                    RunBatch();
                    Schedule();
                })
            );
        }
    }

    private void RunBatch()
    {
        var batch = new List<(UnwantedDirectory Unwanted, string? Renamed, Action? Done)>();
        while (batch.Count < MaxBatch && _queued.TryDequeue(out var next))
        {
            batch.Add((next.Unwanted, Rename(next.Unwanted), next.Done));
        }

        foreach (var renames in batch.Where(entry => entry.Renamed is not null).GroupBy(entry => entry.Unwanted.Directory))
        {
            CompleteRenames(renames.Key, [.. renames.Select(entry => (entry.Unwanted, entry.Renamed!))]);
        }

        // A name may be reused although the sync waits, because the creation of a log syncs the same directory.
        batch.ForEach(entry => entry.Done?.Invoke());
    }

    // A crash must not restore a directory whose removal has begun.
    private void CompleteRenames(ReplicaDirectory directory, List<(UnwantedDirectory Unwanted, string Path)> renames)
    {
        if (!RunDiskOperation(directory, $"syncing {directory.Files.Path}", directory.Files.SyncRenames))
        {
            RunLater(ShortageRetryMs, () => CompleteRenames(directory, renames));
            return;
        }

        foreach (var (unwanted, renamed) in renames)
        {
            if (unwanted.DeleteDelayMs is { } delayMs)
            {
                RemoveLater(directory, renamed, delayMs);
            }
            else
            {
                dependencies.Report(
                    $"{unwanted.Partition} is not assigned to this node, or is being copied again: its directory was renamed to {renamed}; "
                        + "delete it if its data is not needed"
                );
            }
        }
    }

    // Returns the new path, or null if there is none.
    private string? Rename(UnwantedDirectory unwanted)
    {
        var (directory, partition, path, delayMs) = unwanted;
        string? renamed = null;
        var hasEnded = RunDiskOperation(directory, delayMs is null ? $"marking {partition} as stray" : $"deleting {partition}", () =>
        {
            try
            {
                if (!unwanted.IsRetry || unwanted.CanRetry?.Invoke() != false)
                {
                    // The name is the only record that needs neither a descriptor nor a block.
                    var unique = dependencies.Randomness.NextUuid();
                    unique = directory.Health.CheckpointShortage is null ? unique : LogDirectory.MarkCheckpointed(unique);
                    renamed = directory.Files.SetAside(path, partition, unique, isDeleted: delayMs is not null);
                }
            }
            catch (DiskAccessException) when (unwanted.CanRetry is not null)
            {
                Retry(unwanted, RetryMs);
                throw;
            }
            catch (DiskFullException) when (delayMs is not null)
            {
                // The disk has no space for the longer name. Remove the directory immediately, which frees space.
                directory.Files.Remove(path);
            }
        });
        if (hasEnded)
        {
            if (_stalledPaths.TryGetValue(partition, out var paths) && paths.Remove(path) && paths.Count == 0)
            {
                _stalledPaths.Remove(partition);
            }

            return renamed;
        }

        _stalledPaths.TryAdd(partition, []);
        if (_stalledPaths[partition].Add(path))
        {
            dependencies.Report(
                $"cannot rename {path} for lack of disk space or file descriptors, and will retry; a new {partition} waits"
            );
        }

        Retry(unwanted, ShortageRetryMs);
        return null;
    }

    // Returns false if the operation has lacked a resource. Unless the caller repeats it, the next startup does.
    private bool RunDiskOperation(ReplicaDirectory directory, string operation, Action action)
    {
        try
        {
            if (directory.IsOnline)
            {
                action();
            }
        }
        catch (ResourceExhaustedException e)
        {
            directory.Health.OnResourceExhausted(e);
            return false;
        }
        catch (DiskAccessException e)
        {
            // Only this partition is affected. The next startup retries.
            dependencies.Report(
                $"{operation} failed: {e.Message}; give the broker's user write access to {directory.Files.Path} and its contents"
            );
        }
        catch (IOException e) when (!DirectoryHealth.IsDiskFailure(e))
        {
            dependencies.Report($"{operation} failed: {e.Message}");
        }
        catch (IOException e)
        {
            directory.Health.Fail(operation, e);
        }

        return true;
    }

    // Runs on the removal loop.
    private void Remove(ReplicaDirectory directory, string path)
    {
        try
        {
            if (directory.IsOnline && !Volatile.Read(ref _isStopped))
            {
                directory.Files.Remove(path);
            }
        }
        catch (ResourceExhaustedException e)
        {
            directory.Health.OnResourceExhausted(e);
            dependencies.Loop.Post(new ActionTask(() => RemoveLater(directory, path, ShortageRetryMs)));
        }
        catch (IOException e)
        {
            dependencies.Report($"cannot remove {path}: {e.Message}; remove it manually, or the next startup retries");
        }
    }
}
