using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Directories;
namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Renames unwanted partition directories immediately and removes them later. Partition directories in an offline log directory are left
/// for the next startup. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class DirectoryDisposal(LocalReplicasDependencies dependencies)
{
    private readonly HashSet<ActionTimer> _removals = [];
    private bool _isStopped; // read by the removal loop

    /// <summary>Marks a deleted replica's directory for deletion, and removes it after a delay.</summary>
    public void Delete(Replica replica, long delayMs)
    {
        var directory = dependencies.Directories.GetDirectory(replica);
        directory.PartitionCount--;
        RunDiskOperation(directory, $"deleting {replica.Partition}", () =>
        {
            try
            {
                RemoveLater(directory, directory.Files.MarkDeleted(replica.Partition, dependencies.Randomness.NextUuid()), delayMs);
            }
            catch (ResourceExhaustedException)
            {
                // The disk has no space for the longer name. Remove the directory immediately, which frees space.
                directory.Files.Remove(replica.Log.DirectoryPath);
            }
        });
    }

    /// <summary>Marks a log that is not assigned to this node as stray. No data is deleted.</summary>
    public void MarkStray(FoundLog found)
    {
        found.Log.Abandon();
        MarkStray(found.Directory, new PartitionDirectory(found.Log.Partition, found.TopicId, found.Log.DirectoryPath));
    }

    /// <summary>Marks a replica whose log was abandoned as stray.</summary>
    public void MarkStray(Replica replica)
    {
        var directory = dependencies.Directories.GetDirectory(replica);
        directory.PartitionCount--;
        MarkStray(directory, new PartitionDirectory(replica.Partition, replica.TopicId, replica.Log.DirectoryPath));
    }

    /// <summary>Marks an unopened partition directory as stray.</summary>
    public void MarkStray(ReplicaDirectory directory, PartitionDirectory stray) =>
        RunDiskOperation(directory, $"marking {stray.Partition} as stray", () =>
        {
            var path = directory.Files.MarkStray(stray.Path, stray.Partition, dependencies.Randomness.NextUuid());
            dependencies.Report(
                $"{stray.Partition} is not assigned to this node: its directory was renamed to {path}; "
                + "delete it if its data is not needed");
        });

    /// <summary>Deletes an unneeded copy of a partition.</summary>
    public void Discard(ReplicaDirectory directory, PartitionDirectory copy) =>
        RunDiskOperation(directory, $"deleting a copy of {copy.Partition}", () => RemoveLater(
            directory, directory.Files.MarkDeleted(copy.Path, copy.Partition, dependencies.Randomness.NextUuid()), delayMs: 0));

    private void RunDiskOperation(ReplicaDirectory directory, string operation, Action action)
    {
        try
        {
            if (directory.IsOnline)
            {
                action();
            }
        }
        catch (DiskAccessException e)
        {
            // Only this partition is affected. The next startup retries.
            dependencies.Report(
                $"{operation} failed: {e.Message}; give the broker's user write access to {directory.Files.Path} and its contents");
        }
        catch (IOException e)
        {
            directory.Health.Fail(operation, e);
        }
    }

    /// <summary>Removes a renamed directory after a delay.</summary>
    public void RemoveLater(ReplicaDirectory directory, string path, long delayMs)
    {
        ActionTimer removal = null!;
        removal = new ActionTimer(() =>
        {
            _removals.Remove(removal);
            dependencies.Removals.Post(new ActionTask(() => Remove(directory, path)));
        });
        _removals.Add(removal);
        dependencies.Loop.Timers.Set(removal, dependencies.Loop.DueIn(delayMs));
    }

    /// <summary>
    /// Leaves pending removals to the next startup. <paramref name="stopped"/> runs on the owning loop once no removal is in progress.
    /// </summary>
    public void Stop(Action stopped)
    {
        foreach (var removal in _removals)
        {
            dependencies.Loop.Timers.Cancel(removal);
        }

        Volatile.Write(ref _isStopped, true);
        dependencies.Removals.Post(new ActionTask(() => dependencies.Loop.Post(new ActionTask(stopped))));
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
        catch (IOException e)
        {
            dependencies.Report($"cannot remove {path}: {e.Message}; remove it manually, or the next startup retries");
        }
    }
}
