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
    public static object Decide(
        ControllerStateMachine stateMachine,
        IReadOnlyList<MetadataRecord> bootstrap,
        Decision<MetadataRecord> decision
    )
    {
        if (stateMachine.IsInTransaction)
        {
            decision.Add(new MetadataRecord(AbortTransactionRecord.RecordType, 0, new AbortTransactionRecord { Reason = "failover" }));
        }

        if (stateMachine.Image.Features.HasMetadataVersion)
        {
            return decision;
        }

        var level = bootstrap
            .Select(record => record.Message)
            .OfType<FeatureLevelRecord>()
            .FirstOrDefault(record => record.Name == MetadataVersion.FeatureName)
            ?.FeatureLevel
            ?? MetadataVersion.NewClusterDefault.Level;
        var useTransaction = new MetadataVersion(level).HasTransactions;
        if (useTransaction)
        {
            decision.Add(
                new MetadataRecord(BeginTransactionRecord.RecordType, 0, new BeginTransactionRecord { Name = "Bootstrap records" })
            );
        }

        foreach (var record in bootstrap)
        {
            decision.Add(record);
        }

        if (
            bootstrap.Any(record =>
                record.Message is FeatureLevelRecord { Name: SupportedFeatures.EligibleLeaderReplicas, FeatureLevel: > 0 }
            )
        )
        {
            ClusterMinIsr.AddEnableElrRecords(stateMachine, decision);
        }

        if (useTransaction)
        {
            decision.Add(new MetadataRecord(EndTransactionRecord.RecordType, 0, new EndTransactionRecord()));
        }

        return decision;
    }

    /// <summary>The feature levels of a new cluster: the highest that Kafka 4.3 supports.</summary>
    public static IReadOnlyList<MetadataRecord> NewCluster { get; } =
    [
        ImageRecords.CreateFeatureLevel(MetadataVersion.FeatureName, MetadataVersion.NewClusterDefault.Level),
        ImageRecords.CreateFeatureLevel(SupportedFeatures.EligibleLeaderReplicas, 1),
        ImageRecords.CreateFeatureLevel(SupportedFeatures.GroupVersion, 1),
        ImageRecords.CreateFeatureLevel(SupportedFeatures.ShareVersion, 1),
        ImageRecords.CreateFeatureLevel(SupportedFeatures.StreamsVersion, 1),
        ImageRecords.CreateFeatureLevel(SupportedFeatures.TransactionVersion, 2),
    ];
}
