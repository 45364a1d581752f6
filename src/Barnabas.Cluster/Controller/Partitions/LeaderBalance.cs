using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>Moves leadership back to preferred leaders, and elects leaders for offline partitions. Stateless.</summary>
public static class LeaderBalance
{
    /// <summary>The maximum number of records per decision, so that other requests are not delayed.</summary>
    public const int MaxRecords = 1000;

    /// <summary>Performs as many elections as fit in one decision.</summary>
    public static object Decide(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        var election = new LeaderElection(stateMachine.Image, stateMachine.Settings);
        foreach (var topic in stateMachine.Image.Topics.All)
        {
            for (var i = 0; i < topic.Partitions.Length && decision.Count < MaxRecords; i++)
            {
                if (topic.Partitions[i].Leader == PartitionImage.NoLeader)
                {
                    election.Run(topic, i, topic.Partitions[i], decision);
                }
                else if (topic.Partitions[i].Leader != topic.Partitions[i].Replicas[0] && stateMachine.Settings.AutoLeaderRebalanceEnabled)
                {
                    election.ElectPreferred(topic, i, stateMachine.Demotions, decision);
                }
            }
        }

        return decision;
    }
}
