using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Combines the decisions of <see cref="ReplicaRules"/> into what the controller must know before a broker opens its logs. Stateless.
/// </summary>
internal static class StartupReports
{
    /// <summary>Returns the previous epoch to register with, so that the controller leaves no incomplete replica in an ELR.</summary>
    public static long GetPreviousEpoch(int nodeId, NodeDirectories directories, MetadataImage image)
    {
        var epoch = directories.PreviousBrokerEpoch;
        if (epoch < 0)
        {
            return PreviousEpochs.Unclean;
        }

        var effects = Inspect(nodeId, directories, image).Select(replica => ReplicaRules.Decide(replica.Facts).Elr).ToHashSet();
        var hasOtherLoss =
            effects.Contains(ElrEffect.Leaves)
            || image.Brokers.Find(nodeId)?.Directories.Except(directories.Logs.Select(directory => directory.Id)).Any() == true;
        return effects.Contains(ElrEffect.AllLeave) || (effects.Contains(ElrEffect.AllLeaveAfterOtherLoss) && hasOtherLoss)
                ? PreviousEpochs.Unclean
            : effects.Contains(ElrEffect.Leaves) ? PreviousEpochs.WithoutOfflineReplicas(epoch)
            : epoch;
    }

    /// <summary>
    /// Returns the assignments that keep removed and restored replicas from being elected, and that the image still lacks.
    /// </summary>
    public static List<ReplicaAssignment> FindPending(
        int nodeId,
        NodeDirectories directories,
        MetadataImage image,
        RestoreDetector? restore
    ) =>
        [
            .. from replica in Inspect(nodeId, directories, image)
            let isRestored = restore?.MayBeOutdated(image, replica.Topic, replica.Index) == true
            let decision = ReplicaRules.Decide(replica.Facts with { IsRestored = isRestored })
            where decision.Action == ReplicaAction.Wait
            select new ReplicaAssignment(replica.Topic.Id, replica.Index, ReplicaAssignment.FindMarker(decision.Report)!.Value),
        ];

    private static IEnumerable<(TopicImage Topic, int Index, ReplicaFacts Facts)> Inspect(
        int nodeId,
        NodeDirectories directories,
        MetadataImage image
    ) => new ReplicaInspector(nodeId, directories.Logs, directories.Offline.Count > 0).InspectListed(image, minReplicas: 2);
}
