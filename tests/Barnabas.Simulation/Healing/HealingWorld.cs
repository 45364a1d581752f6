using Barnabas.Cluster.Metadata;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Healing;

/// <summary>Runs a cluster with the default replica lag, and injects one directed fault once it is in sync. Stateless.</summary>
internal static class HealingWorld
{
    public static void Run(
        ulong seed,
        Action<WholeClusterWorld> inject,
        ClusterKind? kind = null,
        bool hasElr = true,
        params (string, string)[] settings
    )
    {
        WholeClusterWorld? world = null;
        var round = 0;
        world = new WholeClusterWorld(
            seed,
            cutsPowerOfAll: false,
            kind ?? (seed % 4 == 3 ? ClusterKind.DedicatedControllers : ClusterKind.Combined),
            maxLagMs: null,
            settings: settings.ToDictionary()
        )
        {
            HasReassignments = false,
            AvoidsSilentNodes = true,
            IsElrEnabled = hasElr,
            DirectedFault = _ =>
            {
                if (round++ == 0)
                {
                    world!.AwaitProgress();
                    world.RunUntil(world.AreInSync, "the internal topics are replicated");
                    inject(world);
                }
            },
        };
        world.Run();
    }

    public static ClusterHost FindLeader(WholeClusterWorld world) =>
        world.Hosts[GetImage(world).Topics.Find(world.TopicId)!.Partitions[0].Leader - 1];

    public static MetadataImage GetImage(WholeClusterWorld world) =>
        world.Hosts.Select(host => host.Node?.Image).OfType<MetadataImage>().MaxBy(image => image.EndOffset)!;

    public static List<(int Leader, int Epoch)> ListLeaders(WholeClusterWorld world) =>
        [
            .. GetImage(world)
                .Topics.All.SelectMany(topic => topic.Partitions)
                .Select(partition => (partition.Leader, partition.LeaderEpoch)),
        ];

    public static List<int> ListPartitions(WholeClusterWorld world) =>
        [.. GetImage(world).Topics.All.SelectMany(topic => topic.Partitions).Select(partition => partition.PartitionEpoch)];
}
