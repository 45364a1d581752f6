using Barnabas.Broker.Healing;
using Barnabas.Broker.Replication;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that healing gives up when a fault never ends.</summary>
public sealed class HealingLimitTests
{
    private readonly WholeClusterWorld _world = new(
        0,
        cutsPowerOfAll: false,
        ClusterKind.Combined,
        maxLagMs: null,
        settings: new Dictionary<string, string> { ["leader.imbalance.check.interval.seconds"] = "1" }
    );
    private readonly ClusterHost _leader;

    public HealingLimitTests()
    {
        _world.Bootstrap();
        _world.CreateTopic();
        _world.AwaitTopic();
        _world.RunFor(WholeClusterWorld.SettledMs);
        _leader = HealingWorld.FindLeader(_world);
    }

    [Fact]
    public void Isolated_broker_evicts_its_clients_five_times_for_each_isolation()
    {
        var client = new ReconnectingClient(_world, _leader);
        for (var isolation = 1; isolation <= 2; isolation++)
        {
            _world.Hosts.Where(other => other != _leader).ToList().ForEach(other => LastingFaults.Cut(_world, _leader, other));

            // The intervals double, so a sixth eviction would follow 62 s after the first.
            _world.RunFor(90_000);
            Assert.Equal(5 * isolation, client.Closures);

            _world.Network.Heal();
            _world.RunUntil(() => _world.AreInSync() && HealingWorld.FindLeader(_world) == _leader, "the broker leads again");
            _world.RunFor(WholeClusterWorld.SettledMs);
        }
    }

    [Fact]
    public void Lost_follower_outside_all_ISRs_is_forgotten_after_30_minutes()
    {
        const int TicksPerMinute = 120,
            LostTicks = 10;
        var (image, contacts) = (_leader.Node!.Image, new FollowerContacts());
        var watch = new FollowerWatch(_leader.Id, contacts, new ReplicaTable());
        void Tick(MetadataImage current, int count)
        {
            for (var tick = 0; tick < count; tick++)
            {
                watch.Tick(current, isListening: true, isDiskSlow: false, hasSession: true, LostTicks);
            }
        }

        int[] followers = [.. _world.Hosts.Where(host => host != _leader).Select(host => host.Id)];
        Tick(image, 1);
        Array.ForEach(followers, contacts.OnFetch);
        Tick(image, 1 + LostTicks);
        Assert.Equal(followers, watch.Lost);

        var withoutPartitions = image with { Topics = MetadataImage.Empty.Topics };
        Tick(withoutPartitions, (30 * TicksPerMinute) - LostTicks - 1);
        Assert.Equal(followers, watch.Lost);
        Tick(withoutPartitions, 1);
        Assert.Empty(watch.Lost);
    }

    [Fact]
    public void Slow_disk_pauses_the_count_of_a_follower_s_silence_without_resetting_it()
    {
        const int LostTicks = 10;
        var (image, contacts) = (_leader.Node!.Image, new FollowerContacts());
        var watch = new FollowerWatch(_leader.Id, contacts, new ReplicaTable());
        watch.Tick(image, isListening: true, isDiskSlow: false, hasSession: true, LostTicks);
        var follower = _world.Hosts.First(host => host != _leader).Id;
        contacts.OnFetch(follower);
        for (var tick = 0; tick <= 2 * LostTicks; tick++)
        {
            Assert.Empty(watch.Lost);
            watch.Tick(image, isListening: true, isDiskSlow: tick % 2 == 1, hasSession: true, LostTicks);
        }

        Assert.Equal([follower], watch.Lost);
    }

    private sealed class ReconnectingClient : ISimPeer
    {
        private readonly WholeClusterWorld _world;
        private readonly ClusterHost _host;

        public ReconnectingClient(WholeClusterWorld world, ClusterHost host)
        {
            (_world, _host) = (world, host);
            Connect();
        }

        public int Closures { get; private set; }

        public void OnBytes(ReadOnlySpan<byte> bytes) { }

        public void OnClosed()
        {
            Closures++;
            _world.Events.After(100_000, Connect);
        }

        private void Connect() => Assert.NotNull(_host.Wire.Connect(this));
    }
}
