using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller;

/// <summary>Writes the records with which brokers prove that their cluster owns its tiered storage. Stateless.</summary>
public static class LineageChanges
{
    /// <summary>Returns whether a registered broker has a store.</summary>
    public static bool IsNeeded(MetadataImage image) => image.Brokers.Values.Any(TieredTopics.HasStore);

    /// <summary>Begins this controller's timeline, or advances it, so that a copy of an idle cluster also becomes outdated.</summary>
    public static object Decide(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        var lineage = stateMachine.Image.Lineage;
        if (stateMachine.Timeline is { } own && own == lineage.Current)
        {
            decision.Add(new MetadataRecord(NoOpRecord.RecordType, 0, new NoOpRecord()));
            return decision;
        }

        stateMachine.Timeline = new(stateMachine.NowWallMs, (uint)stateMachine.Settings.Random.NextUInt64(), decision.NextOffset);
        decision.Add(lineage.With(stateMachine.Timeline).ToRecord());
        return decision;
    }
}
