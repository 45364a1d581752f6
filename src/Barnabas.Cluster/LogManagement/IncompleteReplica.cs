using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Recovery;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Watches a replica whose log has lost records, until a new copy replaces it or the other replicas turn out to lack them too. It leads
/// only while no other replica is in the ISR. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class IncompleteReplica(
    Replica replica,
    MissingRange missing,
    LocalReplicas replicas,
    LocalReplicasDependencies dependencies
)
{
    private const long CheckMs = 200;
    private static readonly ReplicaFailure Reopening = new(ErrorCode.NotLeaderOrFollower, "its coordinator is being loaded again");

    private int? _resignedEpoch;
    private bool _hasReportedSpace;
    private bool _hasReportedConflict;

    private int NodeId => dependencies.NodeId;

    private ReplicaDirectory Directory => dependencies.Directories.GetDirectory(replica);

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
        var cause = missing.IsInferred ? "possibly because" : "because";
        dependencies.Report(
            $"{replica.Partition} lacks {missing}, {cause} a segment in {replica.Log.DirectoryPath} was deleted or shortened. "
                + "This replica does not serve those offsets, and copies the log again from a replica that has them; start all replicas. "
                + "To delete old records, use 'barnabas topic trim'"
        );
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
        if (replica.Log.Missing != missing)
        {
            dependencies.Report(
                $"{replica.Partition} continues without {missing}: they were deleted or uploaded, or its peers lack them too"
            );
            replica.Shard.Loop.Post(new ActionTask(Reopen));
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
        else if (partition.Isr.Contains(NodeId) || (replica.Following.NeedsNewCopy && partition.EligibleLeaderReplicas.Contains(NodeId)))
        {
            Resign(partition);
        }
        else if (replica.Following.NeedsNewCopy)
        {
            CopyAgain();
        }

        replicas.Assignments.Flush();
        ScheduleCheck();
    }

    private void Resign(PartitionImage partition)
    {
        if (_resignedEpoch != partition.LeaderEpoch)
        {
            _resignedEpoch = partition.LeaderEpoch;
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
        if (
            _resignedEpoch is not null
            && partition.GetDirectory(NodeId) == DirectoryIds.Outdated
            && !replicas.Moves.OwnsAssignment(replica)
        )
        {
            _resignedEpoch = null;
            replicas.Assignments.Add(replica, Directory, DirectoryIds.Outdated);
        }
    }

    private void CopyAgain()
    {
        var (directory, sizeBytes) = (Directory, replica.View.SizeBytes + EstimateSize());
        if (directory.Health.FreeSpace.Has(directory.PendingCopyBytes + sizeBytes))
        {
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

    // The offsets of a compacted range say nothing about its size, and a tiered range includes remote records.
    private long EstimateSize()
    {
        var view = replica.View;
        var bytesPerOffset = view.SizeBytes / Math.Max(1, view.LogEndOffset - view.FirstSegmentOffset);
        return missing.IsInferred && replica.State.Config.Tiering is null && !replica.State.Config.Cleanup.HasFlag(CleanupPolicy.Compact)
            ? bytesPerOffset * Math.Max(0, missing.NextOffset - Math.Max(missing.FirstOffset, view.LogStartOffset))
            : missing.SizeBytes;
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

    // Runs on the shard. A coordinator whose load has failed at the gap loads again after any suspension.
    private void Reopen()
    {
        var isReopened = replica.TrySuspendAfterTurn(Reopening);
        if (isReopened)
        {
            replica.TryRun(replica.Resume);
        }

        replicas.Post(() =>
        {
            if (!replicas.IsCurrent(replica))
            {
                return;
            }

            // Otherwise, the rewind or the move that has suspended the replica reports its directory.
            if (isReopened)
            {
                replicas.OnResumed(replica);
            }

            Watch(replica, replicas, dependencies);
        });
    }
}
