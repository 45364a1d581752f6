using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Protocol.Mirroring;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Features;

namespace Barnabas.Simulation.Mirroring;

/// <summary>Tests a promotion while a stopped replica has mirrored more records than the ISR.</summary>
[Trait("Category", "Slow")]
public sealed class StaleTailTests
{
    [Fact]
    public void Promoted_log_keeps_its_end_after_a_crash_of_all_replicas()
    {
        var plan = new FeaturePlan(157) { Features = Feature.Mirror | Feature.Transactions };
        var source = new FeatureSite(plan, origin: null);
        var east = source.Cluster;
        var west = new WholeClusterWorld(1, cutsPowerOfAll: false, settings: plan.Settings, neighbor: east, shape: plan.Shape)
        {
            IsElrEnabled = true,
            IsWriting = false,
        };
        west.Checker.HasHistories = false;
        east.Bootstrap();
        west.Bootstrap();
        source.CreateTopics();
        source.StartReaders();
        var admin = new MirrorOperator(west);
        admin.Start();
        admin.SetMirror(
            (MirrorKeys.BootstrapServers, $"{east.GetHostName(1)}:9092"),
            (MirrorKeys.Topics, WholeClusterWorld.Topic),
            (MirrorKeys.SyncIntervalMs, "300")
        );
        west.AwaitTopic();
        source.StartWriters();
        west.RunUntil(() => west.GetReplicas(0).Count(replica => replica.View.HighWatermark > 0) == 3, "the first records are mirrored");

        // Only the leader mirrors the next records, which include an open transaction.
        var stale = west.Hosts.Single(host => GetReplica(host).State.IsLeader);
        var others = west.Hosts.Where(host => host != stale).ToList();
        others.ForEach(other => west.Network.Block(stale.Address, other.Address));
        var commonEnd = GetReplica(stale).View.LogEndOffset;
        west.RunUntil(
            () => GetReplica(stale).Log.DescribeProducers().Any(producer => producer.TransactionFirstOffset >= commonEnd + 4),
            "the leader has an open transaction"
        );
        stale.Stop(StopKind.ProcessCrash);
        west.Network.Heal();
        east.Hosts.ToList().ForEach(from => west.Hosts.ToList().ForEach(to => west.Network.Block(from.Address, to.Address)));
        east.IsWriting = false;

        admin.SetState(MirrorState.Promoting, (MirrorTopicSettings.ForcedKey, "true"));
        west.RunUntil(() => others.TrueForAll(host => GetReplica(host).State.Config.Mirror is { IsReadOnly: false }), "it is promoted");
        var promotedEnd = GetReplica(others[0]).State.Config.Mirror!.GetPromotedEnd(0);

        others.ForEach(host => host.Stop(StopKind.ProcessCrash));
        west.Hosts.ToList().ForEach(host => host.Start());
        west.RunUntil(west.AreInSync, "all replicas are in the ISR");
        west.RunFor(WholeClusterWorld.SettledMs);
        Assert.All(west.GetReplicas(0), replica =>
            Assert.Equal((promotedEnd, promotedEnd), (replica.View.LogEndOffset, replica.View.LastStableOffset))
        );

        Replica GetReplica(ClusterHost host) => host.Node!.Find(west.TopicId, 0)!;
    }
}
