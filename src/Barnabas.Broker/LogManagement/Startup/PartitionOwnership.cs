using Barnabas.Broker.Config;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Checks that the partitions on disk were created by the cluster's current metadata history, which is not the case if the metadata was
/// wiped or restored from an old copy. The check runs before the broker registers and opens its logs, so a rejected startup changes nothing
/// and is rejected again the next time. Stateless.
/// </summary>
internal static class PartitionOwnership
{
    /// <summary>Returns why the broker must not start with this metadata, or null.</summary>
    /// <param name="nodeId">This broker's ID.</param>
    /// <param name="directories">The broker's log directories.</param>
    /// <param name="loaded">The metadata that the node had on disk.</param>
    /// <param name="current">The cluster's committed metadata.</param>
    /// <param name="hasVotedWithOldMetadata">Whether the node may have elected a controller that lacks committed metadata.</param>
    public static StartupException? Check(
        int nodeId,
        IReadOnlyList<LogDirectory> directories,
        MetadataImage loaded,
        MetadataImage current,
        bool hasVotedWithOldMetadata
    )
    {
        var unknown = new List<PartitionDirectory>();
        var hasKnown = false;
        var cleanEpoch = -1L;
        foreach (var directory in directories)
        {
            cleanEpoch = Math.Max(cleanEpoch, directory.PreviousBrokerEpoch);
            foreach (var stored in directory.Partitions)
            {
                if (stored.TopicId is not { } id || stored.Partition.Topic == TopicNames.ClusterMetadata)
                {
                    continue;
                }

                // A topic that is in the loaded metadata but not in the current metadata was deleted normally while this broker was down.
                var topic = current.Topics.Find(id) ?? loaded.Topics.Find(id);
                hasKnown |= topic is not null;
                if (topic?.Find(stored.Partition.Partition) is null)
                {
                    unknown.Add(stored);
                }
            }
        }

        if (unknown.Count == 0)
        {
            return null;
        }

        var registration = current.Brokers.Find(nodeId);
        var isRegistered =
            registration is { Directories: var ids } && (ids.IsEmpty || directories.Any(directory => ids.Contains(directory.Id)));
        var reason = (hasKnown || isRegistered) switch
        {
            // The manual's recovery from this node is safe only if this reason does not apply.
            _ when hasVotedWithOldMetadata => "may come from this controller's outdated metadata directory",
            false => "has never known this broker's directories",
            _ when cleanEpoch > (registration?.Epoch ?? current.EndOffset) => "is older than this broker's last shutdown",
            _ => null,
        };
        return reason is null
            ? null
            : new StartupException(
                $"the cluster's metadata {reason}, and lacks {unknown.Count} of its partitions, such as {unknown[0].Path}. The metadata "
                    + "was probably wiped or restored from an old copy. The partitions are unchanged. Restore the newest metadata, or see "
                    + "'Conflicting metadata histories' in docs/operate/controller-quorum.md"
            );
    }
}
