using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests three combined nodes in a static quorum.</summary>
public sealed class ThreeControllersTests : IAsyncLifetime
{
    private readonly List<TestNode> _nodes = [];

    public ValueTask InitializeAsync()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        var voters = string.Join(',', ports.Select((port, index) => $"{index + 1}@127.0.0.1:{port}"));
        for (var id = 1; id <= ports.Length; id++)
        {
            var node = TestNode.With(
                ["data"],
                $"node.id={id}",
                $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{ports[id - 1]}",
                $"controller.quorum.voters={voters}",
                "broker.session.timeout.ms=2000",
                "broker.heartbeat.interval.ms=200"
            );
            node.OpensController = true;
            _nodes.Add(node);
        }

        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [Fact]
    public async Task Metadata_changes_continue_when_any_node_stops()
    {
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        var topics = new List<string>();
        for (var round = 0; round < 3; round++)
        {
            var leader = Polling.Retry(() => _nodes.Find(IsLeader), node => node is null)!;
            topics.Add($"t{round}");
            Create(_nodes[round], topics[^1]);
            await leader.Stop();
            var remaining = _nodes.FindAll(node => node != leader);
            topics.Add($"u{round}");
            Create(remaining[0], topics[^1]);
            Assert.All(remaining, node => Polling.Until(() => !topics.Except(Topics(node)).Any()));
            await leader.Start();
        }

        Assert.All(_nodes, node => Polling.Until(() => !topics.Except(Topics(node)).Any()));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Static_quorum_can_be_upgraded_to_dynamic_and_then_changed()
    {
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        Create(_nodes[0], "before");
        using (var client = _nodes[0].Connect())
        {
            var update = new UpdateFeaturesRequest
            {
                TimeoutMs = 30_000,
                FeatureUpdates =
                [
                    new()
                    {
                        Feature = "kraft.version",
                        MaxVersionLevel = 1,
                        UpgradeType = 1,
                    },
                ],
            };
            Polling.Until(() => client.Call<UpdateFeaturesResponse>(update, 2).ErrorCode == ErrorCode.None);
        }

        var voters = Polling.Retry(() => _nodes.Voters(), voters => voters.Count == 0);
        Assert.Equal([1, 2, 3], voters.Select(voter => voter.ReplicaId).Order());
        var removed = voters.Single(voter => voter.ReplicaId == 3);
        Assert.NotEqual(Uuid.Zero, removed.ReplicaDirectoryId);
        using (var client = _nodes[1].Connect())
        {
            var remove = new RemoveRaftVoterRequest
            {
                ClusterId = null,
                VoterId = 3,
                VoterDirectoryId = removed.ReplicaDirectoryId,
            };
            Assert.Equal(ErrorCode.None, client.Call<RemoveRaftVoterResponse>(remove, 0).ErrorCode);
        }

        await Task.WhenAll(_nodes.Select(node => node.Stop()));
        _nodes.ForEach(node =>
            node.Settings[2] = Regex.Replace(node.Settings[2].Replace("quorum.voters", "quorum.bootstrap.servers"), @"\d@", "")
        );
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        Assert.Equal(
            [1, 2],
            Polling.Retry(() => _nodes.Voters(), remaining => remaining.Count == 0).Select(voter => voter.ReplicaId).Order()
        );
        Create(_nodes[2], "after");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Node_that_lost_its_disk_rejoins_once_the_others_are_caught_up()
    {
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        Create(_nodes[0], "kept");

        // This node stops first, so that it is not the last ISR member.
        await _nodes[0].Stop();
        await Task.WhenAll(_nodes.Skip(1).Select(node => node.Stop()));
        Directory.Delete(_nodes[0].At("data"), recursive: true);
        Task[] starts = [_nodes[0].Start(), _nodes[1].Start()];
        Polling.Until(() =>
            _nodes[0].Log.Contains("once a majority of the controllers has the complete metadata log without it", StringComparison.Ordinal)
        );
        Assert.All(starts, start => Assert.False(start.IsCompleted));
        await _nodes[2].Start();
        await Task.WhenAll(starts);
        Assert.All(_nodes, node => Polling.Until(() => Topics(node).Contains("kept")));

        // Its replicas are restored too, on the empty disk.
        using var client = _nodes[1].Connect();
        Polling.Until(() =>
            client
                .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "kept" }] }, 12)
                .Topics[0]
                .Partitions.TrueForAll(partition => partition.IsrNodes.Count == 2)
        );
    }

    private bool IsLeader(TestNode node)
    {
        using var client = node.Connect();
        return client.Quorum().LeaderId == _nodes.IndexOf(node) + 1;
    }

    private static void Create(TestNode node, string topic)
    {
        using var client = node.Connect();
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = topic,
                    NumPartitions = 3,
                    ReplicationFactor = 2,
                },
            ],
        };
        Assert.Equal(ErrorCode.None, client.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
    }

    private static IEnumerable<string> Topics(TestNode node)
    {
        using var client = node.Connect();
        return [.. client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics.Select(topic => topic.Name!)];
    }
}
