using Barnabas.Broker.Config;
using Barnabas.Broker.Node;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Tests an observer of another node's controller.</summary>
public sealed class MetadataFetcherTests : IDisposable
{
    private readonly TempFolder _root = new();
    private readonly int _port = Ports.Take();

    public void Dispose() => _root.Dispose();

    [Fact]
    public async Task Observer_matches_the_leader_across_restarts_of_either()
    {
        string cluster;
        await using (var leader = await Start())
        {
            cluster = leader.ClusterId;
            using var observer = new Observer(Path.Join(_root.Path, "observer"), cluster, Ports.Take(), _port);
            await observer.CatchUp();
            Assert.True(observer.Image.IsActive(1));
            await observer.Stop();
        }

        using var restarted = new Observer(Path.Join(_root.Path, "observer"), cluster, _port);
        await using (var leader = await Start())
        {
            await restarted.CatchUp();
            Polling.Until(() => restarted.Image.IsActive(1));
            Assert.Equal((1, 2), (restarted.Driver.Status.LeaderId, restarted.Driver.Status.LeaderEpoch));
            await restarted.Stop();
        }

        Assert.Equal(Observer.ReadLog(Path.Join(_root.Path, "leader"))[..restarted.Log.Length], restarted.Log);
    }

    [Fact]
    public async Task Empty_observer_starts_from_a_snapshot()
    {
        await using var leader = await Start(("metadata.log.max.record.bytes.between.snapshots", "1"));
        var metadata = Path.Join(_root.Path, "leader", "__cluster_metadata-0");
        Polling.Until(() => Directory.GetFiles(metadata, "*.checkpoint").Length > 1);
        using var observer = new Observer(Path.Join(_root.Path, "observer"), leader.ClusterId, _port);
        await observer.CatchUp();
        Polling.Until(() => observer.Image.IsActive(1));
        Assert.NotEmpty(Directory.GetFiles(Path.Join(_root.Path, "observer", "__cluster_metadata-0"), "*.checkpoint"));
        await observer.Stop();
    }

    [Fact]
    public async Task Controller_of_another_cluster_is_skipped()
    {
        var foreignPort = Ports.Take();
        await using var foreign = await Start(foreignPort, "foreign");
        await using var leader = await Start();
        using var observer = new Observer(Path.Join(_root.Path, "observer"), leader.ClusterId, foreignPort, _port);
        await observer.CatchUp();
        await observer.Stop();
    }

    private Task<BrokerNode> Start(params (string Key, string Value)[] settings) => Start(_port, "leader", settings);

    private Task<BrokerNode> Start(int port, string folder, params (string Key, string Value)[] settings) =>
        BrokerNode.StartAsync(
            new BrokerNodeOptions
            {
                Config = BrokerConfig.FromSettings([
                    KeyValuePair.Create("listeners", $"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}"),
                    KeyValuePair.Create("log.dirs", Path.Join(_root.Path, folder)),
                    .. settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Value)),
                ]),
            }
        );
}
