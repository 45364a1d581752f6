using System.Net;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Tests a quorum of three preformatted controllers over real sockets: all Barnabas, or with one Kafka controller.</summary>
[Trait("Category", "Slow")]
public sealed class MixedQuorumTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ";
    private readonly TempFolder _root = new();
    private readonly VoterSet _voters = new([
        .. Enumerable
            .Range(1, 3)
            .Select(id => new Voter(
                new ReplicaKey(id, new Uuid(0x4000, 0x8000_0000_0000_0000UL + (ulong)id)),
                [new VoterEndpoint("CONTROLLER", "127.0.0.1", (ushort)Ports.Take())],
                0,
                1
            )),
    ]);

    private readonly Dictionary<int, VoterNode> _nodes = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Values)
        {
            await node.DisposeAsync();
        }

        _root.Dispose();
    }

    [Fact]
    public async Task Next_leader_has_every_acknowledged_change()
    {
        Start(1, 2, 3);
        for (var round = 0; round < 3; round++)
        {
            var leader = Set($"g{round}");
            await Stop(leader);
            var next = AwaitOtherLeader(leader);
            Polling.Until(() => Enumerable.Range(0, round + 1).All(group => _nodes[next].Has($"g{group}")));
            Start(leader);
        }

        Polling.Until(() => _nodes.Values.All(node => node.Has("g2")));
    }

    [PeerFact(Need.Kafka)]
    public async Task Kafka_controller_follows_leads_and_fails_in_a_Barnabas_quorum()
    {
        Start(2, 3);
        Set("first");
        var properties = Format();
        using (KafkaServerProcess.Start(properties, _voters.Voters[0].Endpoints[0].Port, "Kafka Server started"))
        {
            for (var stops = 0; Set($"second{stops}") is var leader && leader != 1; stops++)
            {
                Assert.True(stops < 10, "Kafka did not become the leader");
                await Stop(leader);
                AwaitOtherLeader(leader);
                Start(leader);
            }

            Polling.Until(() => _nodes.Values.All(node => node.Has("first") && node.Has("second0")));
        }

        // Kafka was killed, not stopped cleanly.
        AwaitOtherLeader(1);
        Set("third");
        Polling.Until(() => _nodes.Values.All(node => node.Has("second0") && node.Has("third")));
        using var restarted = KafkaServerProcess.Start(properties, _voters.Voters[0].Endpoints[0].Port, "Kafka Server started");
        var replicas = KafkaServerProcess.Run("metadata-quorum", "--bootstrap-controller", Address(2), "describe", "--replication");
        output.WriteLine(replicas);
        restarted.Stop();
    }

    private void Start(params int[] ids)
    {
        foreach (var id in ids)
        {
            _nodes[id] = new VoterNode(Path.Join(_root.Path, $"{id}"), Cluster, _voters, id);
        }
    }

    private async Task Stop(int id)
    {
        await _nodes[id].DisposeAsync();
        _nodes.Remove(id);
    }

    private string Address(int id) => $"127.0.0.1:{_voters.Voters[id - 1].Endpoints[0].Port}";

    // Waits until all nodes agree on a leader other than the given one, and returns it.
    private int AwaitOtherLeader(int former)
    {
        Polling.Until(() => _nodes.Values.Select(node => node.Leader).Distinct().ToList() is [var id] && id >= 0 && id != former);
        return _nodes.Values.First().Leader;
    }

    // Sets a group's configuration on the current leader, and returns that leader.
    private int Set(string group)
    {
        var (leader, error) = (-1, ErrorCode.None);
        Polling.Until(() =>
        {
            leader = AwaitOtherLeader(-1);
            using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, _voters.Voters[leader - 1].Endpoints[0].Port));
            var response = client.Call<IncrementalAlterConfigsResponse>(Request(group), 1).Responses[0];
            if (response.ErrorCode != error)
            {
                error = response.ErrorCode;
                output.WriteLine($"{leader} returned {error} {response.ErrorMessage}");
            }

            return error == ErrorCode.None;
        });
        output.WriteLine($"{leader} has set {group}");
        return leader;
    }

    private static IncrementalAlterConfigsRequest Request(string group) =>
        new()
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigKind.Group,
                    ResourceName = group,
                    Configs = [new() { Name = "consumer.session.timeout.ms", Value = "50000" }],
                },
            ],
        };

    private string Format()
    {
        var properties = Path.Join(_root.Path, "kafka.properties");
        File.WriteAllText(
            properties,
            $"""
            process.roles=controller
            node.id=1
            listeners=CONTROLLER://{Address(1)}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers={Address(1)},{Address(2)},{Address(3)}
            listener.security.protocol.map=CONTROLLER:PLAINTEXT
            log.dirs={Path.Join(_root.Path, "kafka")}
            """
        );
        var voters = string.Join(',', _voters.Voters.Select(voter => $"{voter.Key.Id}@{Address(voter.Key.Id)}:{voter.Key.DirectoryId}"));
        KafkaServerProcess.Run("storage", "format", "--cluster-id", Cluster, "--initial-controllers", voters, "--config", properties);
        return properties;
    }
}
