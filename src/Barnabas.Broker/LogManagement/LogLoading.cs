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
internal sealed class LogLoading(NodeLogsSetup setup, LocalReplicas replicas, ReplicaDirectories directories, Action<Exception> fail)
{
    /// <summary>
    /// Marks the directories as in use and opens their logs, one per core at a time. <paramref name="opened"/> receives the usable logs.
    /// </summary>
    public void Run(MetadataImage image, Action<IReadOnlyList<FoundLog>> opened)
    {
        var beginning = new Loop("logs", setup.Threads.Background, setup.Clock);
        beginning.Post(new ActionTask(() =>
        {
            Begin();
            var found = directories.All.SelectMany(directory => directory.Files.Partitions
                .Where(partition => partition.Partition.Topic != TopicNames.ClusterMetadata && partition.Fault is null)
                .Select(partition => (Directory: directory, Partition: partition))).ToArray();
            var logs = new FoundLog?[found.Length];
            if (found.Length == 0)
            {
                opened([]);
                return;
            }

            setup.Threads.Spread(
                found.Length,
                i => logs[i] = Open(found[i].Directory, found[i].Partition, image),
                () => opened([.. logs.OfType<FoundLog>()]));
        }));
    }

    private void Begin()
    {
        foreach (var directory in directories.All)
        {
            try
            {
                directory.Files.Begin();
            }
            catch (IOException e)
            {
                directory.Health.Fail($"initializing {directory.Files.Path}", e);
            }

            foreach (var partition in directory.Files.Partitions.Where(partition => partition.Fault is not null))
            {
                TellOffline(partition, partition.Fault!);
            }
        }

        if (!setup.Directories.Logs.Contains(setup.Directories.Metadata))
        {
            setup.Directories.Metadata.Begin();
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

            var config = setup.Config.OfTopic(image, found.Partition.Topic);
            var opened = directory.Files.OpenLog(found, config, setup.Clock.WallMs, CanRefetch(found, image));
            Tell(found.Partition, opened.Report);
            return new FoundLog(found.TopicId, opened.Log, directory);
        }
        catch (DiskAccessException e)
        {
            // Only this partition goes offline: a tool that ran as another user typically leaves just a few unreadable files.
            TellOffline(found, PartitionDirectory.NoAccess(found.Path, e));
            replicas.LeaveClosed(directory, found);
            return null;
        }
        catch (ShortageException e)
        {
            // The directory is healthy, but a startup fails instead of waiting for resources.
            fail(e);
            return null;
        }
        catch (IOException e)
        {
            directory.Health.Fail($"opening {found.Partition}", e);
            return null;
        }
    }

    // Replicas in the ISR and eligible leader replicas have all committed records.
    private bool CanRefetch(PartitionDirectory found, MetadataImage image) =>
        found.TopicId is { } topicId && image.Topics.Find(topicId)?.Find(found.Partition.Partition) is { } partition
        && partition.Isr.Concat(partition.EligibleLeaderReplicas).Any(id => id != setup.Config.Broker.NodeId);

    private void TellOffline(PartitionDirectory partition, string fault) =>
        setup.Log.Error("recovery", $"{partition.Partition} is offline: {fault}");

    private void Tell(TopicPartition partition, RecoveryReport report)
    {
        if (report.HoleOffset is { } hole)
        {
            setup.Log.Warn("recovery", $"{partition}: truncated the log to offset {hole}, where unflushed records are missing or corrupt; "
                + "this replica fetches the records from the leader again");
        }
        else if (report.BytesCut > 0)
        {
            setup.Log.Info("recovery", $"{partition}: truncated {report.BytesCut} bytes of an incomplete write at the end of the log");
        }

        foreach (var lost in report.Lost)
        {
            setup.Log.Error("recovery", $"{partition} lost the records from {lost.FirstOffset} to {lost.NextOffset - 1}, which had not "
                + "been flushed when the host went down; the records after them are kept");
        }

        foreach (var file in report.Rebuilt)
        {
            setup.Log.Warn("recovery", $"{file} was missing or invalid, and was rebuilt from the records");
        }

        foreach (var name in report.SpoiledSwaps)
        {
            setup.Log.Error("recovery", $"{partition}: deleted the invalid compaction output {name}; the segments "
                + "that it would have replaced are kept");
        }

        foreach (var damage in report.Damages)
        {
            setup.Log.Error("recovery", $"{partition} is corrupt: {damage}; the records around it are kept and served");
        }
    }
}
