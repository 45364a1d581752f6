using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Recovery;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Watches a replica whose log has lost records, until they are restored, a new copy replaces the log, or the other replicas turn out to
/// lack them too. It leads only while no other replica is in the ISR.
/// Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class IncompleteReplica(
    Replica replica,
    MissingRange missing,
    LocalReplicas replicas,
    LocalReplicasDependencies dependencies
)
{
    private const long CheckMs = 200;

    private int? _resignedEpoch;
    private bool _hasReportedSpace;
    private bool _hasReportedConflict;

    private int NodeId => dependencies.NodeId;

    private ReplicaDirectory Directory => dependencies.Directories.GetDirectory(replica);

    private bool NeedsCopy => replica is { RepairOutlook: RepairOutlook.NeedsCopy, Following.NeedsNewCopy: true };

    /// <summary>Starts the checks, if the replica's log has lost records.</summary>
    public static void Watch(Replica replica, LocalReplicas replicas, LocalReplicasDependencies dependencies)
    {
        if (replica.Log.Missing is { } missing)
        {
            new IncompleteReplica(replica, missing, replicas, dependencies).Start();
        }
    }

    private void Start()
    {
        if (!missing.IsCorrupt)
        {
            var cause = missing.IsInferred ? "possibly because" : "because";
            dependencies.Report(
                $"{replica.Partition} lacks {missing}, {cause} a segment in {replica.Log.DirectoryPath} was deleted or shortened. This "
                    + "replica does not serve those offsets, and copies them again from a replica that has them; start all replicas. "
                    + "To delete old records, use 'barnabas topic trim'"
            );
        }

        ScheduleCheck();
    }

    private void ScheduleCheck() => new LoopTimer(dependencies.Loop, Check).Set(CheckMs);

    private void Check()
    {
        if (!replicas.IsCurrent(replica) || replica.HasEnded)
        {
            return;
        }

        if (replica.Failure is not null)
        {
            ScheduleCheck();
            return;
        }

        var partition = replicas.Image.Topics.Find(replica.TopicId)!.Partitions[replica.Partition.Partition];
        var current = replica.Log.Missing;
        missing = missing.IsRestored && current?.NextOffset == missing.NextOffset ? current : missing;
        if (current != missing)
        {
            if (missing is { IsRestored: false, IsCorrupt: false })
            {
                dependencies.Report(
                    $"{replica.Partition} continues without {missing}: they were deleted or uploaded, or its peers lack them too"
                );
            }

            replicas.Reopen(replica, watches: true);
            return;
        }

        if (partition.Leader == PartitionImage.NoLeader)
        {
            WithdrawResignation(partition);
        }
        else if (partition.Isr is [var only] && only == NodeId)
        {
            replica.Shard.Loop.Post(new ActionTask(() => AcceptIfShared(partition)));
        }
        else if (partition.Isr.Contains(NodeId) || (NeedsCopy && partition.EligibleLeaderReplicas.Contains(NodeId)))
        {
            Resign(partition);
        }
        else if (NeedsCopy && Directory.Health.FreeSpace.IsMeasured)
        {
            CopyAgain(partition);
        }

        replicas.Assignments.Flush();
        ScheduleCheck();
    }

    private void Resign(PartitionImage partition)
    {
        if (_resignedEpoch != partition.PartitionEpoch)
        {
            _resignedEpoch = partition.PartitionEpoch;
            replicas.Assignments.AddOffline(
                replica.TopicId,
                replica.Partition.Partition,
                partition.GetDirectory(NodeId),
                DirectoryIds.Outdated
            );
        }
    }

    // The other replicas have failed meanwhile, and this one still has the latest records.
    private void WithdrawResignation(PartitionImage partition)
    {
        if (_resignedEpoch is not null && partition.IsOutdated(NodeId) && !replicas.Moves.OwnsAssignment(replica))
        {
            _resignedEpoch = null;
            replicas.Assignments.Add(replica, Directory, DirectoryIds.Outdated);
        }
    }

    private void CopyAgain(PartitionImage partition)
    {
        var (directory, sizeBytes) = (Directory, replica.View.SizeBytes + missing.EstimateSize(replica.View, replica.State.Config));
        if (directory.Health.FreeSpace.Has(directory.PendingCopyBytes + sizeBytes))
        {
            // An earlier fetch could still admit this replica to the ISR. The resignation prevents that until the copy has caught up.
            if (!partition.IsOutdated(NodeId))
            {
                Resign(partition);
                return;
            }

            replicas.Recreate(replica);
            ReserveSpace(directory, sizeBytes);
        }
        else if (!_hasReportedSpace)
        {
            _hasReportedSpace = true;
            dependencies.Report(
                $"{replica.Partition} stays outside the ISR, because {Directory.Files.Path} has no space for a new copy. "
                    + $"Free some space, or delete the records before offset {missing.NextOffset} with 'barnabas topic trim'"
            );
        }
    }

    // Replicas often lose segments together, and each would otherwise count on the same free space.
    private void ReserveSpace(ReplicaDirectory directory, long sizeBytes)
    {
        var index = replica.Partition.Partition;
        var partition = replicas.Image.Topics.Find(replica.TopicId)?.Find(index);
        if (partition is null || !partition.Replicas.Contains(NodeId) || partition.Isr.Contains(NodeId))
        {
            return;
        }

        var pendingBytes = Math.Max(0, sizeBytes - (replicas.Table.Find(replica.TopicId, index)?.View.SizeBytes ?? 0));
        directory.PendingCopyBytes += pendingBytes;
        new LoopTimer(dependencies.Loop, () =>
        {
            directory.PendingCopyBytes -= pendingBytes;
            ReserveSpace(directory, sizeBytes);
        }).Set(CheckMs);
    }

    // Runs on the shard.
    private void AcceptIfShared(PartitionImage partition)
    {
        replica.PublishStaged();
        if (replica.CheckLeader(partition.LeaderEpoch) == ErrorCode.None && replica.Log.Missing == missing)
        {
            replica.AcceptSharedGap([.. partition.Replicas.Remove(NodeId)], () => replicas.Post(ReportConflict));
        }
    }

    private void ReportConflict()
    {
        if (!_hasReportedConflict)
        {
            _hasReportedConflict = true;
            dependencies.Report(
                $"{replica.Partition} lacks {missing}, and no replica is complete. All replicas keep their logs, and the followers stay "
                    + "outside the ISR. Restore the missing segments of one replica, or delete the gaps with 'barnabas topic trim'"
            );
        }
    }
}
