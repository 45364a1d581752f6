using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Extends the lists of synced logs to a new incarnation before it registers, so that they stay valid if it stops during its recovery.
/// Stateless; blocks.
/// </summary>
internal static class SyncedLogsHandover
{
    /// <summary>Rewrites the lists, and returns the errors of the directories whose disks have failed.</summary>
    public static Dictionary<LogDirectory, IOException> Run(
        IEnumerable<LogDirectory> directories,
        LiveConfig config,
        MetadataImage image,
        Uuid incarnationId
    )
    {
        Dictionary<LogDirectory, IOException> failures = [];
        if (image.Brokers.Find(config.Broker.NodeId)?.IncarnationId is not { } previousId)
        {
            return failures;
        }

        foreach (var directory in directories)
        {
            try
            {
                if (Select(directory, directory.SyncedLogs.Read(previousId), config, image) is { Count: > 0 } logs)
                {
                    directory.SyncedLogs.Prepare(incarnationId, logs, previousId);
                    directory.SyncedLogs.Install();
                    directory.SyncRenames();
                }
            }
            catch (IOException e)
            {
                // After any other error, the previous list still serves this startup.
                if (DirectoryHealth.IsDiskFailure(e) && e is not ResourceExhaustedException)
                {
                    failures[directory] = e;
                }
            }
        }

        return failures;
    }

    // A log that is not opened would stay listed, although the broker may create it again, empty.
    private static List<(Uuid TopicId, int Partition)> Select(
        LogDirectory directory,
        HashSet<(Uuid TopicId, int Partition)> listed,
        LiveConfig config,
        MetadataImage image
    ) =>
        [
            .. from found in directory.Partitions
            where found is { Error: null, TopicId: { } id } && listed.Contains((id, found.Partition.Partition))
            group found.Partition.Partition by found.TopicId!.Value into indexes
            let topic = image.Topics.Find(indexes.Key)
            where topic is not null && config.GetLogConfig(image, topic.Name).SyncsRecords
            from index in indexes
            where topic.Find(index)?.GetDirectory(config.Broker.NodeId) == directory.Id
            select (topic.Id, index),
        ];
}
