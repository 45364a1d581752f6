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
/// Opens the logs that lie in the directories when a node starts, and tells the operator what was found wrong. Immutable; blocks on threads
/// beside the loops.
/// </summary>
internal sealed class LogLoading(NodeLogsSetup setup, LocalReplicas replicas, ReplicaDirectories directories, Action<Exception> fail)
{
    /// <summary>
    /// Takes the directories into use, then opens what they hold, as much at once as there are cores; <paramref name="opened"/> gets the logs
    /// that can be used.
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
                directory.Health.Fail($"beginning to use {directory.Files.Path}", e);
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

    // Null when the directory is offline, with this log or before.
    private FoundLog? Open(ReplicaDirectory directory, PartitionDirectory found, MetadataImage image)
    {
        try
        {
            if (!directory.IsOnline)
            {
                return null;
            }

            var opened = directory.Files.OpenLog(found, setup.Config.OfTopic(image, found.Partition.Topic), setup.Clock.WallMs);
            Tell(found.Partition, opened.Report);
            return new FoundLog(found.TopicId, opened.Log, directory);
        }
        catch (DiskAccessException e)
        {
            // The others may well be readable: a tool that ran as another user leaves a few that are not.
            TellOffline(found, PartitionDirectory.NoAccess(found.Path, e));
            replicas.LeaveClosed(directory, found);
            return null;
        }
        catch (ShortageException e)
        {
            // Nothing is wrong with the directory, and nothing waits for room at a start.
            fail(e);
            return null;
        }
        catch (IOException e)
        {
            directory.Health.Fail($"opening {found.Partition}", e);
            return null;
        }
    }

    private void TellOffline(PartitionDirectory partition, string fault) =>
        setup.Log.Error("recovery", $"{partition.Partition} is offline: {fault}");

    private void Tell(TopicPartition partition, RecoveryReport report)
    {
        if (report.BytesCut > 0)
        {
            setup.Log.Info("recovery", $"{partition}: cut {report.BytesCut} bytes of a torn tail");
        }

        foreach (var lost in report.Lost)
        {
            setup.Log.Error("recovery", $"{partition} lost the records from {lost.FirstOffset} to {lost.NextOffset - 1}, which had not "
                + "been flushed when the machine stopped; those behind them are kept");
        }

        foreach (var file in report.Rebuilt)
        {
            setup.Log.Warn("recovery", $"{file} was missing or wrong, and is made anew from the records");
        }

        foreach (var name in report.SpoiledSwaps)
        {
            setup.Log.Error("recovery", $"{partition}: {name} is not what a compaction wrote and is removed; the segments "
                + "that it was to replace are kept");
        }

        foreach (var damage in report.Damages)
        {
            setup.Log.Error("recovery", $"{partition} is damaged: {damage}; the records around it are kept and served");
        }
    }
}
