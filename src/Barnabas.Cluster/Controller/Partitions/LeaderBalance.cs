using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// Gives partitions back to the leaders that they should have, whose brokers were away; and looks for leaders where there are none. Stateless.
/// </summary>
public static class LeaderBalance
{
    /// <summary>Records of one decision, so that others are not held up.</summary>
    public const int RecordsMax = 1000;

    /// <summary>Decides as much as fits into one decision.</summary>
    public static object Decide(ControllerMachine machine, Decision<MetadataRecord> decision)
    {
        var election = new LeaderElection(machine.Image, machine.Settings);
        foreach (var topic in machine.Image.Topics.All)
        {
            for (var i = 0; i < topic.Partitions.Length && decision.Count < RecordsMax; i++)
            {
                if (topic.Partitions[i].Leader == PartitionImage.NoLeader)
                {
                    election.Run(topic, i, topic.Partitions[i], decision);
                }
                else if (topic.Partitions[i].Leader != topic.Partitions[i].Replicas[0] && machine.Settings.BalancesLeaders)
                {
                    election.Prefer(topic, i, decision);
                }
            }
        }

        return decision;
    }
}
