using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>A misconfigured broker fails with a message that says what to do, and the other brokers are not affected.</summary>
public sealed class MisconfiguredBrokerTests
{
    private const string DuplicateIdAdvice = "give the newer of the two a different node.id and directory";
    private static readonly string[] ShortTimeouts =
    [
        "replica.lag.time.max.ms=10",
        "replica.fetch.wait.max.ms=10",
        "replica.fetch.backoff.ms=10",
    ];
    private readonly int _controllerPort = Ports.Take(),
        _deadPort = Ports.Take();

    [Fact]
    [ConfigKey("initial.broker.registration.timeout.ms")]
    public async Task Duplicate_broker_id_and_copied_directory_are_rejected()
    {
        await using var first = CreateFirstNode();
        await first.Start();
        await using var second = CreateBroker(2);
        await second.Start();
        var duplicateIdError = $"another broker is running with node.id=2 at 127.0.0.1:{second.Port}; stop it, or {DuplicateIdAdvice}";
        await using var duplicate = CreateBroker(2, "initial.broker.registration.timeout.ms=0");
        Assert.Equal(duplicateIdError, await AssertStartupFails(duplicate));

        // This file identifies a directory.
        var (file, copied) = (Path.Join(duplicate.Data, "meta.properties"), File.ReadAllText(Path.Join(second.Data, "meta.properties")));
        File.WriteAllText(file, copied);
        Assert.Equal(duplicateIdError, await AssertStartupFails(duplicate));
        duplicate.Settings[duplicate.Settings.IndexOf("node.id=2")] = "node.id=3";
        Assert.Contains("belongs to node 2, but node.id is 3", await AssertStartupFails(duplicate));
        File.WriteAllText(file, copied.Replace("node.id=2", "node.id=3", StringComparison.Ordinal));
        Assert.Matches(
            "is a copy of a directory of broker 2 .*; keep it for broker 2, and give node 3 another directory$",
            await AssertStartupFails(duplicate)
        );

        using var client = first.Connect();
        var brokers = client.Call<MetadataResponse>(new MetadataRequest(), 9).Brokers;
        Assert.Equal([(1, first.Port), (2, second.Port)], brokers.Select(broker => (broker.NodeId, broker.Port)).Order());
    }

    [Fact]
    public async Task Unsupported_feature_level_is_named_in_the_startup_error()
    {
        await using var first = CreateFirstNode();
        var id = new Uuid(7, 7);
        var voter = new Voter(new ReplicaKey(1, id), [new VoterEndpoint("CONTROLLER", "127.0.0.1", (ushort)_controllerPort)], 0, 1);
        Directory.CreateDirectory(first.Data);
        QuorumFormat.Run(first.Disk, first.Data, voter, nowMs: 1, [ImageRecords.CreateFeatureLevel("share.version", 99)]);
        LogDirectory.Format(first.Disk, first.Data, new MetaProperties(id.ToString(), 1, id));
        await first.Start();
        await using var second = CreateBroker(2);
        Assert.StartsWith(
            "the cluster uses share.version 99, which this version of Barnabas does not support; run a version that does",
            await AssertStartupFails(second)
        );
    }

    [Theory]
    [InlineData("INNER", false, "no response from 127.0.0.1:PORT; if that broker is running, check the firewall")]
    [InlineData("INNER", true, "it advertises 127.0.0.1:PORT, which is also this broker's address; give each broker a unique")]
    [InlineData("OTHER", false, "it does not advertise the listener OTHER; use the same")]
    public async Task Unreachable_leader_is_logged_once(string listener, bool isSameAddress, string reason)
    {
        await using var first = CreateFirstNode();
        await first.Start();
        await using var second = CreateBroker(2, [.. ShortTimeouts, .. Listeners(listener, isSameAddress ? _deadPort : 0)]);
        await second.Start();
        CreateOnBoth(first);
        Polling.Until(() => second.Log.Contains("Cannot replicate from", StringComparison.Ordinal));
        await second.Stop();
        Assert.StartsWith(
            reason.Replace("PORT", $"{_deadPort}", StringComparison.Ordinal),
            Assert.Single(second.Log.Split("Cannot replicate from broker 1: ")[1..])
        );
    }

    [Fact]
    [ConfigKey("replica.lag.time.max.ms"), ConfigKey("min.insync.replicas")]
    public async Task Follower_of_an_unreachable_leader_leaves_the_isr_and_acks_all_is_rejected()
    {
        var time = new ManualTime();
        await using var first = CreateFirstNode([.. ShortTimeouts, "min.insync.replicas=2"]);
        first.Time = time;
        await first.Start();
        await using var second = CreateBroker(2, Listeners("INNER", 0));
        await second.Start();
        CreateOnBoth(first);
        using var client = first.Connect();

        // The clock stops before the default lag limit of 30 s, so the configured limit must cause the shrink.
        var steps = 0;
        Polling.Until(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(++steps < 2_900 ? 10 : 0));
            return client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "t" }] }, 9).Topics[0].Partitions
                is [{ IsrNodes: [1] }];
        });
        ErrorCode Write() => client.Produce("t", 0, LogFixture.Batch(1, new BatchOptions())).ErrorCode;
        Polling.Until(() => Write() == ErrorCode.NotEnoughReplicas);
        first.Set(2, "t", "min.insync.replicas", "1");
        Polling.Until(() => Write() == ErrorCode.None);
    }

    private static async Task<string> AssertStartupFails(TestNode node) =>
        (await Assert.ThrowsAsync<StartupException>(() => node.Start().WaitAsync(Polling.Limit))).Message;

    private static string[] Listeners(string inner, int advertisedPort, string more = "") =>
        [
            $"listeners=PLAINTEXT://127.0.0.1:0,{inner}://127.0.0.1:0{more}",
            $"inter.broker.listener.name={inner}",
            $"advertised.listeners=PLAINTEXT://127.0.0.1:0,{inner}://127.0.0.1:{advertisedPort}",
            $"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,{inner}:PLAINTEXT",
        ];

    private static void CreateOnBoth(TestNode first)
    {
        using var client = first.Connect();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "t",
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [1, 2] }],
        };
        Assert.Equal(
            ErrorCode.None,
            client.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7).Topics[0].ErrorCode
        );
    }

    // This node advertises an inter-broker port at which nothing listens, and has a session timeout that never expires.
    private TestNode CreateFirstNode(params string[] settings)
    {
        var node = TestNode.With(
            ["data"],
            [
                .. Listeners("INNER", _deadPort, $",CONTROLLER://127.0.0.1:{_controllerPort}"),
                "broker.session.timeout.ms=3600000",
                .. settings,
            ]
        );
        node.OpensController = true;
        return node;
    }

    private TestNode CreateBroker(int id, params string[] settings) =>
        TestNode.With(
            ["data"],
            [
                "process.roles=broker",
                $"node.id={id}",
                "listeners=PLAINTEXT://127.0.0.1:0",
                $"controller.quorum.bootstrap.servers=127.0.0.1:{_controllerPort}",
                .. settings,
            ]
        );
}
