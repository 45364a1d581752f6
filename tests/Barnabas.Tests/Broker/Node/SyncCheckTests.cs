using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests <c>/health/synced</c> and election metrics on real nodes, while requests that they need are dropped.</summary>
[Trait("Category", "Slow")]
public sealed class SyncCheckTests : IAsyncLifetime
{
    private const string Synced = "200 synced",
        AutoJoin = "controller.quorum.auto.join.enable=true";

    private static readonly HttpClient Http = new();
    private readonly Dictionary<TestNode, int> _httpPorts = [];
    private readonly List<TestNode> _nodes = [];
    private readonly RequestFaults _brokerFaults = new(),
        _controllerFaults = new();
    private readonly int _controllerPort = Ports.Take();

    private TestNode First => _nodes[0];

    public async ValueTask InitializeAsync() =>
        await Add("broker,controller", $"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_controllerPort}").Start();

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Enumerable.Reverse(_nodes))
        {
            await node.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restarted_broker_waits_for_its_ISRs_and_for_their_leader(bool isWiped)
    {
        var broker = await StartBroker();
        Create("t", 1, 2);
        await Until(broker, Synced);
        var stale = GetImage(First);
        await broker.Stop();
        if (isWiped)
        {
            Directory.Delete(broker.Data, recursive: true);
        }

        Drop(_brokerFaults, ApiKey.Fetch);
        await broker.Start();
        await Until(broker, "200 ready", "ready");
        Assert.Equal("503 waiting to join the ISR of t-0", await Get(broker));
        Assert.Null(SyncCheck.CheckIsrs(stale, 2, stale.Brokers.Find(2)!.Epoch));
        Assert.Contains("unfence", SyncCheck.CheckIsrs(stale, 2, broker.Running.Core.Metadata.Lifecycle.BrokerEpoch));

        _brokerFaults.Clear();
        Drop(_brokerFaults, ApiKey.Metadata);
        await Until(broker, "503 waiting for broker 1 to confirm");
        _brokerFaults.Clear();
        await Until(broker, Synced);
        Assert.Contains(2, GetImage(First).Topics.Find("t")!.Partitions[0].Isr);
    }

    [Fact]
    public async Task Node_stays_synced_when_its_peers_fail()
    {
        var broker = await StartBroker();
        await Until(broker, Synced);
        await First.Stop();
        await Until(broker, "503 there is no active controller", "ready");
        Assert.Equal(Synced, await Get(broker));
        await First.Start();
    }

    [Fact]
    public async Task Partitions_without_a_leader_and_replicas_that_are_being_added_are_not_awaited()
    {
        var (broker, last) = (await StartBroker(), await StartBroker());
        Create("offline", 3, 2);
        Create("moving", 1);
        await broker.Stop();
        await last.Stop();
        Drop(_brokerFaults, ApiKey.Fetch);
        await broker.Start();
        using var client = First.Connect();
        client.Call<AlterPartitionReassignmentsResponse>(
            new AlterPartitionReassignmentsRequest { Topics = [new() { Name = "moving", Partitions = [new() { Replicas = [1, 2] }] }] },
            0
        );
        Polling.Until(() => GetImage(broker).Topics.Find("moving")!.Partitions[0].AddingReplicas.Contains(2));
        await Until(broker, Synced);
        Assert.All(GetImage(broker).Topics.All, topic => Assert.DoesNotContain(2, topic.Partitions[0].Isr));
    }

    [Fact]
    public async Task Controller_waits_until_it_is_a_voter_with_its_current_directory()
    {
        TestNode AddController() => Add("controller", $"CONTROLLER://127.0.0.1:{Ports.Take()}", AutoJoin);
        var (second, third) = (AddController(), AddController());
        Drop(_controllerFaults, ApiKey.AddRaftVoter);
        await second.Start();
        await Until(second, "503 waiting to become a voter");
        _controllerFaults.Clear();
        await Until(second, Synced);
        await third.Start();
        await Until(third, Synced);
        Assert.Equal(3, third.Running.Core.Metadata.Driver.Status.Voters.Voters.Length);

        await third.Stop();
        Directory.Delete(third.Data, recursive: true);
        third.Settings.Remove(AutoJoin);
        await third.Start();
        await Until(third, "replace voter 3, which has a previous directory ID");

        await third.Stop();
        third.Settings.Add(AutoJoin);
        await third.Start();
        await Until(third, Synced);
        var metadata = third.Running.Core.Metadata;
        Assert.Contains(metadata.Driver.Status.Voters.Voters, voter => voter.Key.DirectoryId == metadata.Directories.Metadata.Id);
        await First.Running.LeaveAsync();
    }

    [Theory]
    [InlineData("off", "503 the node is starting")]
    [InlineData("on", "503 waiting for log recovery; logs remaining: 1")]
    public async Task Recovering_node_is_live_but_not_synced(string background, string expected)
    {
        First.CreateTopic("slow");
        using (var client = First.Connect())
        {
            client.Produce("slow", 0, PartitionServer.Batch("x"));
        }

        await First.Stop();
        File.Delete(First.At("data/.kafka_cleanshutdown"));
        var (hangs, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        First.Settings.Add($"barnabas.log.recovery.background={background}");
        First.Disk = new FaultyDisk(new FileDisk())
        {
            Before = (call, path) =>
            {
                if (call == "create" && path == First.At("data/slow-0/00000000000000000000.log"))
                {
                    hangs.TrySetResult();
                    Polling.Until(() => released.Task.IsCompleted);
                }
            },
        };
        var starting = First.Start();
        try
        {
            Polling.Until(() => hangs.Task.IsCompleted);
            await Until(First, expected);
            Assert.Equal("200 live", await Get(First, "live"));
        }
        finally
        {
            released.SetResult();
            await starting;
        }

        await Until(First, Synced);
    }

    [Fact]
    public async Task Replica_in_a_failed_directory_is_awaited_even_without_a_leader()
    {
        var broker = Add("broker", "PLAINTEXT://127.0.0.1:0");
        var disk = new FaultyDisk(new FileDisk());
        broker.Disk = disk;
        broker.SetDirectories("a", "b");
        await broker.Start();
        Create("t", 2);
        Create("u", 2);
        using var producer = broker.Connect();
        Assert.Equal(0, producer.GetOffset("t", 0, -1) + producer.GetOffset("u", 0, -1));
        disk.Before = (_, path) =>
        {
            if (path.StartsWith(broker.At("b"), StringComparison.Ordinal))
            {
                throw new IOException("EIO", 5);
            }
        };
        producer.Produce("t", 0, PartitionServer.Batch("x"));
        producer.Produce("u", 0, PartitionServer.Batch("x"));
        Polling.Until(() => GetImage(broker).Topics.All.Any(topic => topic.Partitions[0].Leader == PartitionImage.NoLeader));
        await Until(broker, "503 a log directory has failed");
    }

    [Fact]
    public async Task Unclean_election_is_not_counted_again_by_the_next_controller()
    {
        const string Count = "\nkafka_controller_controllerstats_uncleanleaderelections_total";
        var (stale, last) = (await StartBroker(), await StartBroker());
        var voters = Enumerable.Range(0, 2).Select(_ => Add("controller", $"CONTROLLER://127.0.0.1:{Ports.Take()}", AutoJoin)).ToList();
        foreach (var voter in voters)
        {
            await voter.Start();
            await Until(voter, Synced);
        }

        Create("t", 3, 2);
        First.Set(2, "t", "unclean.leader.election.enable", "true", waitsForReplicas: false);
        await stale.Stop();
        await last.Stop();
        await stale.Start();
        await Polling.Until(async () => (await Scrape(First)).Contains($"{Count} 1", StringComparison.Ordinal));
        Polling.Until(() => voters.TrueForAll(voter => GetImage(voter).Topics.Find("t")!.Partitions[0].Leader == 2));
        var elected = await Scrape(stale);
        await stale.Stop();
        await First.Stop();
        Polling.Until(() => voters.Exists(voter => voter.Running.Core.Metadata.Driver.Status.IsLeader));
        Assert.All(await Task.WhenAll(voters.Select(Scrape)), page => Assert.Contains($"{Count} 0", page));
        Assert.Matches("\nbarnabas_last_unclean_election_timestamp_seconds [1-9]", elected);

        static Task<string> Scrape(TestNode node) => Http.GetStringAsync(new Uri($"http://{node.HttpEndPoint}/metrics"));
    }

    private static MetadataImage GetImage(TestNode node) => node.Running.Core.Metadata.Driver.Publisher.Image;

    private static void Drop(RequestFaults faults, ApiKey api) => faults.Add(api, new() { DropsConnection = true }, int.MaxValue);

    private TestNode Add(string roles, string listeners, params string[] settings)
    {
        var port = Ports.Take();
        var node = TestNode.With(
            ["data"],
            [
                $"node.id={_nodes.Count + 1}",
                $"process.roles={roles}",
                $"listeners={listeners}",
                $"barnabas.http.listen={port}",
                $"controller.quorum.bootstrap.servers=127.0.0.1:{_controllerPort}",
                .. settings,
            ]
        );
        node.OpensController = true;
        node.Faults = _brokerFaults;
        node.WrapControllerHandler = handler => new FaultInjectingHandler(handler, _controllerFaults);
        _nodes.Add(node);
        _httpPorts[node] = port;
        return node;
    }

    private async Task<TestNode> StartBroker()
    {
        var broker = Add("broker", "PLAINTEXT://127.0.0.1:0");
        await broker.Start();
        return broker;
    }

    private void Create(string name, params int[] replicas)
    {
        using var client = First.Connect();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [.. replicas] }],
        };
        Assert.Equal(
            ErrorCode.None,
            client.Call<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }, 7).Topics[0].ErrorCode
        );
    }

    private async Task<string> Get(TestNode node, string check = "synced")
    {
        using var response = await Http.GetAsync(new Uri($"http://127.0.0.1:{_httpPorts[node]}/health/{check}"));
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}".TrimEnd();
    }

    private Task Until(TestNode node, string expected, string check = "synced") =>
        Polling.Until(
            async () =>
            {
                var actual = await Get(node, check);
                Assert.True(actual != Synced || expected == Synced, $"The node is synced instead of: {expected}");
                return actual.Contains(expected, StringComparison.Ordinal);
            },
            expected
        );
}
