using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Recovery;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Opens the existing logs at startup and logs what recovery found. The blocking work runs on background threads. Owned by the node's
/// startup, one step at a time; any thread may call <see cref="Stop"/> and read <see cref="Recovering"/>.
/// </summary>
internal sealed class StartupLogLoader(
    LogManagerDependencies dependencies,
    LocalReplicas replicas,
    ReplicaDirectories directories,
    Action<Exception> fail
)
{
    private readonly Loop _loop = new("logs", dependencies.Threads.Background, dependencies.Clock);
    private readonly InheritedSyncedLogs _synced = new(
        dependencies.Config.Broker.NodeId,
        dependencies.IncarnationId,
        dependencies.PreviousIncarnationId
    );
    private Dictionary<string, LogConfig> _configs = [];
    private IReadOnlyList<RecoveringLog> _recovering = [];
    private bool _isStopping;

    // Owned by _loop.
    private bool _isRecovering;
    private Action? _stopped;

    /// <summary>The logs that were left to <see cref="RecoverRemaining"/>, and have no replica yet.</summary>
    public IEnumerable<RecoveringLog> Recovering => Volatile.Read(ref _recovering).Where(log => log.IsPending);

    /// <summary>
    /// Marks the directories as in use and opens their logs, several at a time. <paramref name="opened"/> receives the usable logs,
    /// and those that are left to <see cref="RecoverRemaining"/>.
    /// </summary>
    public void Run(MetadataImage image, Action<IReadOnlyList<FoundLog>, IReadOnlyList<RecoveringLog>> opened) =>
        _loop.Post(
            new ActionTask(() =>
            {
                InitializeDirectories();
                var recovering = BackgroundRecovery.Select(dependencies.Config.Broker, directories, image);
                Volatile.Write(ref _recovering, recovering);
                var later = recovering.Select(log => log.Found.Partition).ToHashSet();
                var all = directories
                    .All.SelectMany(directory =>
                        directory
                            .Files.Partitions.Where(partition =>
                                partition.Partition.Topic != TopicNames.ClusterMetadata && partition.Error is null
                            )
                            .Select(partition => (Directory: directory, Partition: partition))
                    )
                    .ToArray();
                _configs = all.Select(log => log.Partition.Partition.Topic)
                    .Distinct()
                    .ToDictionary(topic => topic, topic => dependencies.Config.GetLogConfig(image, topic));
                var found = Array.FindAll(all, log => !later.Contains(log.Partition.Partition));
                var logs = new FoundLog?[found.Length];
                if (found.Length == 0)
                {
                    opened([], recovering);
                    return;
                }

                dependencies.Threads.RunInParallel(
                    found.Length,
                    i => logs[i] = Open(found[i].Directory, found[i].Partition, image),
                    () => opened([.. logs.OfType<FoundLog>()], recovering)
                );
            })
        );

    /// <summary>Recovers the remaining logs, and passes each to the replicas. Call it once those have started.</summary>
    public void RecoverRemaining(MetadataImage image) =>
        _loop.Post(
            new ActionTask(() =>
            {
                var logs = _recovering;
                var beganUs = dependencies.Clock.MonotonicUs;
                var next = -1;
                _isRecovering = logs.Count > 0 && _stopped is null;
                if (!_isRecovering)
                {
                    return;
                }

                dependencies.Log.Info(
                    "recovery",
                    $"recovering {logs.Count} logs in the background; each is served as soon as it is recovered"
                );

                // A shared counter keeps the order, however the threads divide the indexes.
                dependencies.Threads.RunInParallel(
                    logs.Count,
                    _ => Recover(logs[Interlocked.Increment(ref next)], image),
                    () =>
                        _loop.Post(
                            new ActionTask(() =>
                            {
                                if (_stopped is null)
                                {
                                    dependencies.Log.Info(
                                        "recovery",
                                        $"recovery ended after {(dependencies.Clock.MonotonicUs - beganUs) / 1000} ms"
                                    );
                                }

                                _isRecovering = false;
                                _stopped?.Invoke();
                            })
                        )
                );
            })
        );

    /// <summary>Leaves the logs whose recovery has not begun to the next startup, and waits for the others.</summary>
    public void Stop(Action stopped)
    {
        Volatile.Write(ref _isStopping, true);
        _loop.Post(
            new ActionTask(() =>
            {
                _stopped = stopped;
                if (!_isRecovering)
                {
                    stopped();
                }
            })
        );
    }

    private void Recover(RecoveringLog log, MetadataImage image)
    {
        if (!Volatile.Read(ref _isStopping) && Open(log.Directory, log.Found, image) is { } found)
        {
            replicas.AddRecovered(log, found.Log);
        }
    }

    private void InitializeDirectories()
    {
        foreach (var directory in directories.All)
        {
            try
            {
                if (dependencies.EarlierFailures.GetValueOrDefault(directory.Files) is { } failure)
                {
                    throw failure;
                }

                directory.Files.ClearCleanShutdown();
                directory.Files.SyncAfterCrash();
                ReplayJournal(directory.Files);
                replicas.AddCarried(directory, _synced.Read(directory.Files, () => replicas.RewriteSynced(directory)));
            }
            catch (IOException e)
            {
                directory.Health.Fail($"initializing {directory.Files.Path}", e);
            }

            foreach (var checkpoint in directory.Files.MalformedCheckpoints)
            {
                dependencies.Log.Warn("recovery", $"{checkpoint.Error}; the file is ignored and will be rebuilt");
            }

            foreach (var partition in directory.Files.Partitions.Where(partition => partition.Error is not null))
            {
                ReportOffline(partition, partition.Error!);
            }
        }

        if (!dependencies.Directories.Logs.Contains(dependencies.Directories.Metadata))
        {
            dependencies.Directories.Metadata.ClearCleanShutdown();
        }
    }

    private void ReplayJournal(LogDirectory files)
    {
        if (files.ReplayJournal() is { } replay)
        {
            dependencies.Log.Info("recovery", $"{files.Path}: {replay}");
            foreach (var warning in replay.Warnings)
            {
                dependencies.Log.Warn("recovery", warning);
            }
        }
    }

    // Returns null if the log cannot be opened or its directory is offline.
    private FoundLog? Open(ReplicaDirectory directory, PartitionDirectory found, MetadataImage image)
    {
        try
        {
            if (!directory.IsOnline)
            {
                return null;
            }

            var config = _configs[found.Partition.Topic];
            var partition = found.TopicId is { } topicId ? image.Topics.Find(topicId)?.Find(found.Partition.Partition) : null;
            var opened = directory.Files.OpenLog(
                found,
                config,
                dependencies.Clock.WallMs,
                CanRefetch(partition),
                partition?.Replicas.Length > 1,
                () => _synced.Withdraw(directory.Files, found)
            );
            ReportRecovery(found.Partition, opened.Report);
            if (_synced.Contains(directory.Files, found, partition, opened))
            {
                replicas.AddSynced(directory, opened.Log);
            }
            else
            {
                // The replica will replace the checkpoints that show the loss.
                _synced.Withdraw(directory.Files, found);
            }

            return new FoundLog(found.TopicId, opened.Log, directory);
        }
        catch (DiskAccessException e)
        {
            // Only this partition goes offline: a tool that ran as another user typically leaves just a few unreadable files.
            ReportOffline(found, PartitionDirectory.FormatAccessError(found.Path, e));
            replicas.AddUnopened(directory, found);
            return null;
        }
        catch (Exception e) when (!DirectoryHealth.IsDiskFailure(e) && ContainedFailures.CanContain(e))
        {
            dependencies.Failures.Report(FailureKind.Replica, $"{found.Partition}", e);
            replicas.AddUnopened(directory, found);
            return null;
        }
        catch (ResourceExhaustedException e)
        {
            // The directory is healthy, so it stays online. The node fails instead of waiting for resources.
            fail(e);
            return null;
        }
        catch (IOException e)
        {
            directory.Health.Fail($"opening {found.Partition}", e);
            return null;
        }
    }

    // Returns whether another replica decides the log's contents. After a crash of all replicas, that is the last leader, whose place a
    // longer log must not take if it has a gap.
    private bool CanRefetch(PartitionImage? partition) =>
        partition is not null
        && (partition.HasNoCompleteReplica ? partition.LastKnownElr : partition.Isr.Concat(partition.EligibleLeaderReplicas)).Any(id =>
            id != dependencies.Config.Broker.NodeId
        );

    private void ReportOffline(PartitionDirectory partition, string reason) =>
        dependencies.Log.Error("recovery", $"{partition.Partition} is offline: {reason}");

    private void ReportRecovery(TopicPartition partition, RecoveryReport report)
    {
        if (report.LostTail is { } tail)
        {
            var loss = TruncationReports.Describe(dependencies.Config.Broker.NodeId, partition, tail, report.SavedTail);
            dependencies.Conditions.Record(loss, ConditionHistory.RetentionMs);
            dependencies.Log.Error("recovery", TruncationReports.Format(loss));
        }
        else if (report is { HoleOffset: { } offset, SavedTail: { } path })
        {
            var truncation = TruncationReports.DescribeHole(dependencies.Config.Broker.NodeId, partition, offset, path);
            dependencies.Conditions.Record(truncation);
            dependencies.Log.Warn("recovery", TruncationReports.Format(truncation));
        }
        else if (report.HoleOffset is { } hole)
        {
            dependencies.Log.Warn(
                "recovery",
                $"{partition}: truncated the log to offset {hole}, where records are missing or corrupt; "
                    + "this replica fetches the records from the leader again"
            );
        }
        else if (report.BytesTruncated > 0)
        {
            dependencies.Log.Info(
                "recovery",
                $"{partition}: truncated {report.BytesTruncated} bytes of an incomplete write at the end of the log"
            );
        }

        foreach (var lost in report.Lost)
        {
            dependencies.Log.Error(
                "recovery",
                $"{partition} lost the records from {lost.FirstOffset} to {lost.NextOffset - 1}, which were unsynced when the "
                    + "host went down, or are corrupt in the shared journal; the records after them are kept"
            );
        }

        foreach (var file in report.Rebuilt)
        {
            dependencies.Log.Warn("recovery", $"{file} was missing or invalid, and was rebuilt from the records");
        }

        foreach (var name in report.CorruptSwaps)
        {
            dependencies.Log.Error(
                "recovery",
                $"{partition}: deleted the invalid compaction output {name}; the segments that it would have replaced are kept"
            );
        }

        foreach (var range in report.CorruptRanges)
        {
            dependencies.Log.Error("recovery", $"{partition} is corrupt: {range}; the records around it are kept and served");
        }
    }
}
