using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Recovery;
namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Opens the existing logs at startup and logs what recovery found. Immutable; the blocking work runs on background threads.
/// </summary>
internal sealed class StartupLogLoader(
    LogManagerDependencies dependencies, LocalReplicas replicas, ReplicaDirectories directories, Action<Exception> fail)
{
    /// <summary>
    /// Marks the directories as in use and opens their logs, one per core at a time. <paramref name="opened"/> receives the usable logs.
    /// </summary>
    public void Run(MetadataImage image, Action<IReadOnlyList<FoundLog>> opened)
    {
        var loop = new Loop("logs", dependencies.Threads.Background, dependencies.Clock);
        loop.Post(new ActionTask(() =>
        {
            InitializeDirectories();
            var found = directories.All.SelectMany(directory => directory.Files.Partitions
                .Where(partition => partition.Partition.Topic != TopicNames.ClusterMetadata && partition.Error is null)
                .Select(partition => (Directory: directory, Partition: partition))).ToArray();
            var logs = new FoundLog?[found.Length];
            if (found.Length == 0)
            {
                opened([]);
                return;
            }

            dependencies.Threads.RunInParallel(
                found.Length,
                i => logs[i] = Open(found[i].Directory, found[i].Partition, image),
                () => opened([.. logs.OfType<FoundLog>()]));
        }));
    }

    private void InitializeDirectories()
    {
        foreach (var directory in directories.All)
        {
            try
            {
                directory.Files.ClearCleanShutdown();
            }
            catch (IOException e)
            {
                directory.Health.Fail($"initializing {directory.Files.Path}", e);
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

    // Returns null if the log cannot be opened or its directory is offline.
    private FoundLog? Open(ReplicaDirectory directory, PartitionDirectory found, MetadataImage image)
    {
        try
        {
            if (!directory.IsOnline)
            {
                return null;
            }

            var config = dependencies.Config.GetLogConfig(image, found.Partition.Topic);
            var opened = directory.Files.OpenLog(found, config, dependencies.Clock.WallMs, CanRefetch(found, image));
            ReportRecovery(found.Partition, opened.Report);
            return new FoundLog(found.TopicId, opened.Log, directory);
        }
        catch (DiskAccessException e)
        {
            // Only this partition goes offline: a tool that ran as another user typically leaves just a few unreadable files.
            ReportOffline(found, PartitionDirectory.FormatAccessError(found.Path, e));
            replicas.AddUnopened(directory, found);
            return null;
        }
        catch (ResourceExhaustedException e)
        {
            // The directory is healthy, so it stays online. The startup fails instead of waiting for resources.
            fail(e);
            return null;
        }
        catch (IOException e)
        {
            directory.Health.Fail($"opening {found.Partition}", e);
            return null;
        }
    }

    // Returns whether another broker has all committed records, because its replica is in the ISR or is an eligible leader replica.
    private bool CanRefetch(PartitionDirectory found, MetadataImage image) =>
        found.TopicId is { } topicId && image.Topics.Find(topicId)?.Find(found.Partition.Partition) is { } partition
        && partition.Isr.Concat(partition.EligibleLeaderReplicas).Any(id => id != dependencies.Config.Broker.NodeId);

    private void ReportOffline(PartitionDirectory partition, string reason) =>
        dependencies.Log.Error("recovery", $"{partition.Partition} is offline: {reason}");

    private void ReportRecovery(TopicPartition partition, RecoveryReport report)
    {
        if (report.HoleOffset is { } hole)
        {
            dependencies.Log.Warn(
                "recovery", $"{partition}: truncated the log to offset {hole}, where unflushed records are missing or corrupt; "
                + "this replica fetches the records from the leader again");
        }
        else if (report.BytesTruncated > 0)
        {
            dependencies.Log.Info(
                "recovery", $"{partition}: truncated {report.BytesTruncated} bytes of an incomplete write at the end of the log");
        }

        foreach (var lost in report.Lost)
        {
            dependencies.Log.Error(
                "recovery", $"{partition} lost the records from {lost.FirstOffset} to {lost.NextOffset - 1}, which had not "
                + "been flushed when the host went down; the records after them are kept");
        }

        foreach (var file in report.Rebuilt)
        {
            dependencies.Log.Warn("recovery", $"{file} was missing or invalid, and was rebuilt from the records");
        }

        foreach (var name in report.CorruptSwaps)
        {
            dependencies.Log.Error("recovery", $"{partition}: deleted the invalid compaction output {name}; the segments "
                + "that it would have replaced are kept");
        }

        foreach (var range in report.CorruptRanges)
        {
            dependencies.Log.Error("recovery", $"{partition} is corrupt: {range}; the records around it are kept and served");
        }
    }
}
