using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller;

/// <summary>Produces the first records that a controller writes when it becomes active. Stateless.</summary>
public static class Activation
{
    /// <summary>
    /// Aborts a metadata transaction that the previous leader left open, and writes the bootstrap records to an empty log.
    /// </summary>
    public static object Decide(ControllerMachine machine, IReadOnlyList<MetadataRecord> bootstrap, Decision<MetadataRecord> decision)
    {
        if (machine.IsInTransaction)
        {
            decision.Add(new MetadataRecord(AbortTransactionRecord.RecordType, 0, new AbortTransactionRecord { Reason = "failover" }));
        }

        if (machine.Image.Features.HasMetadataVersion)
        {
            return decision;
        }

        var level = bootstrap.Select(record => record.Message).OfType<FeatureLevelRecord>()
            .FirstOrDefault(record => record.Name == MetadataVersion.FeatureName)?.FeatureLevel ?? MetadataVersion.OfNewCluster.Level;
        var isWhole = new MetadataVersion(level).HasTransactions;
        if (isWhole)
        {
            decision.Add(new MetadataRecord(
                BeginTransactionRecord.RecordType, 0, new BeginTransactionRecord { Name = "Bootstrap records" }));
        }

        foreach (var record in bootstrap)
        {
            decision.Add(record);
        }

        if (bootstrap.Any(record => record.Message is FeatureLevelRecord { Name: SupportedFeatures.EligibleLeaderReplicas, FeatureLevel: > 0 }))
        {
            ClusterMinInsync.Settle(machine, decision);
        }

        if (isWhole)
        {
            decision.Add(new MetadataRecord(EndTransactionRecord.RecordType, 0, new EndTransactionRecord()));
        }

        return decision;
    }

    /// <summary>
    /// The feature levels of a new cluster: the highest metadata version that Kafka 4.3 supports, and the fully implemented features.
    /// </summary>
    public static IReadOnlyList<MetadataRecord> NewCluster { get; } =
    [
        ImageRecords.Level(MetadataVersion.FeatureName, MetadataVersion.OfNewCluster.Level),
        ImageRecords.Level(SupportedFeatures.EligibleLeaderReplicas, 1),
        ImageRecords.Level(SupportedFeatures.GroupVersion, 1),
        ImageRecords.Level(SupportedFeatures.TransactionVersion, 2),
    ];
}
