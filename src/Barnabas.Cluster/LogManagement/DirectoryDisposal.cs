using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Directories;
namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Renames unwanted partition directories immediately and removes them later. Directories in an offline log directory are left for the next
/// startup. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class DirectoryDisposal(LocalReplicasSetup setup)
{
    private readonly HashSet<ActionTimer> _removals = [];
    private bool _isStopped; // read by the removal loop

    /// <summary>Marks a deleted replica's directory for deletion, and removes it after a delay.</summary>
    public void Delete(Replica replica, long delayMs)
    {
        var directory = setup.Directories.Of(replica);
        directory.PartitionCount--;
        Touch(directory, $"deleting {replica.Partition}", () =>
        {
            try
            {
                RemoveLater(directory, directory.Files.MarkDeleted(replica.Partition, setup.Randomness.NextUuid()), delayMs);
            }
            catch (ShortageException)
            {
                // The disk has no space for the longer name. Remove the directory immediately, which frees space.
                directory.Files.Remove(replica.Log.DirectoryPath);
            }
        });
    }

    /// <summary>Marks a log that is not assigned to this node as stray. No data is deleted.</summary>
    public void SetAside(FoundLog found)
    {
        found.Log.Abandon();
        SetAside(found.Place, new PartitionDirectory(found.Log.Partition, found.TopicId, found.Log.DirectoryPath));
    }

    /// <summary>Marks a replica whose log was abandoned as stray.</summary>
    public void SetAside(Replica replica)
    {
        var directory = setup.Directories.Of(replica);
        directory.PartitionCount--;
        SetAside(directory, new PartitionDirectory(replica.Partition, replica.TopicId, replica.Log.DirectoryPath));
    }

    /// <summary>Marks an unopened partition directory as stray.</summary>
    public void SetAside(ReplicaDirectory directory, PartitionDirectory stray) =>
        Touch(directory, $"marking {stray.Partition} as stray", () =>
        {
            var path = directory.Files.MarkStray(stray.Path, stray.Partition, setup.Randomness.NextUuid());
            setup.Report($"{stray.Partition} is not assigned to this node: its directory was renamed to {path}");
        });

    /// <summary>Deletes an unneeded copy of a partition.</summary>
    public void Discard(ReplicaDirectory directory, PartitionDirectory copy) =>
        Touch(directory, $"deleting a copy of {copy.Partition}", () => RemoveLater(
            directory, directory.Files.MarkDeleted(copy.Path, copy.Partition, setup.Randomness.NextUuid()), delayMs: 0));

    private void Touch(ReplicaDirectory directory, string what, Action action)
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
            setup.Report($"{what} failed: {e.Message}; give the broker's user write access to {directory.Files.Path} and its contents");
        }
        catch (IOException e)
        {
            directory.Health.Fail(what, e);
        }
    }

    /// <summary>Removes a renamed directory after a delay.</summary>
    public void RemoveLater(ReplicaDirectory directory, string path, long delayMs)
    {
        ActionTimer removal = null!;
        removal = new ActionTimer(() =>
        {
            _removals.Remove(removal);
            setup.Removals.Post(new ActionTask(() => Remove(directory, path)));
        });
        _removals.Add(removal);
        setup.Loop.Timers.Set(removal, setup.Loop.DueIn(delayMs));
    }

    /// <summary>
    /// Leaves pending removals to the next startup. <paramref name="stopped"/> runs on the owning loop once no removal is in progress.
    /// </summary>
    public void Stop(Action stopped)
    {
        foreach (var removal in _removals)
        {
            setup.Loop.Timers.Cancel(removal);
        }

        Volatile.Write(ref _isStopped, true);
        setup.Removals.Post(new ActionTask(() => setup.Loop.Post(new ActionTask(stopped))));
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
            setup.Report($"cannot remove {path}: {e.Message}");
        }
    }
}
