using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Metadata that only Kafka would write: tiered topics, and dynamic settings that Barnabas cannot apply.</summary>
public sealed class StoredConfigTests
{
    private const string SystemEnable = "remote.log.storage.system.enable=true";

    [Fact]
    public async Task Broker_with_tiered_replicas_is_refused_before_any_file_changes_and_names_the_topics()
    {
        await using var node = Format(Tiered("orders", "true"), Tiered("audit", " TRUE"), Tiered("plain", "false"));
        await node.Start();
        Array.ForEach(["orders", "audit", "plain"], topic => node.CreateTopic(topic));
        await node.Stop();

        Assert.Contains("remote.storage.enable=true: audit, orders. ", await node.AssertStartupFails());
        node.Settings.Add(SystemEnable);
        Assert.Contains("no store is configured", await node.AssertStartupFails());
    }

    [Fact]
    public async Task Tiered_storage_without_a_store_is_refused_with_and_without_data()
    {
        await using var node = TestNode.With(["data"], SystemEnable);
        Assert.Contains("remote.log.storage.system.enable is true", await node.AssertStartupFails());
        node.Settings.Remove(SystemEnable);
        await node.Start();
        await node.Stop();
        node.Settings.Add(SystemEnable);
        Assert.Contains("remote.log.storage.system.enable is true", await node.AssertStartupFails());
    }

    [Theory]
    [InlineData("listener.name.plaintext.principal.builder.class", "com.example.Strict", "")]
    [InlineData("listener.name.plaintext.ssl.principal.mapping.rules", "RULE:CN=(.*)/$1/", "RULE:CN=(.*)/$1/")]
    public async Task Unsupported_dynamic_protection_fails_startup_until_it_is_set_statically(string key, string value, string settled)
    {
        await using var node = Format(Records.Config(ConfigKind.Broker, "1", key, value));

        // The first start reads the setting from the quorum, and the second from the local metadata log.
        Assert.Contains(key, (await Assert.ThrowsAsync<StartupException>(node.Start)).Message);
        Assert.Contains(key, await node.AssertStartupFails());
        node.Settings.Add($"{key}={settled}");
        await node.Start();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Follower_without_a_store_logs_the_cause_once()
    {
        using var folder = new TempFolder();
        var (port, tiered) = (Ports.Take(), (TieredLeader?)null);
        await using var leader = await BrokerNode.StartAsync(
            new BrokerNodeOptions
            {
                Config = BrokerConfig.FromSettings(
                    new("log.dirs", folder.At("data")),
                    new("listeners", $"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}")
                ),
                WrapHandler = handler => handler.Key == ApiKey.Fetch ? tiered = new TieredLeader() : handler,
            }
        );
        await using var follower = TestNode.With(
            ["data"],
            "process.roles=broker",
            "node.id=2",
            "listeners=PLAINTEXT://127.0.0.1:0",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{port}"
        );
        await follower.Start();
        using var client = follower.Connect();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "orders",
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [1, 2] }],
        };
        client.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7);

        Polling.Until(() => tiered!.Rejections >= 8);
        var line = Assert.Single(follower.Log.Split('\n'), line =>
            line.Contains("OFFSET_MOVED_TO_TIERED_STORAGE", StringComparison.Ordinal)
        );
        Assert.Contains("replicating orders-0", line);
    }

    internal static MetadataRecord Tiered(string topic, string value) =>
        Records.Config(ConfigKind.Topic, topic, "remote.storage.enable", value);

    /// <summary>Puts records into the bootstrap checkpoint, from which they reach the log without validation.</summary>
    internal static TestNode Format(params MetadataRecord[] records)
    {
        var node = TestNode.With(["data"]);
        var config = BrokerConfig.FromSettings(KeyValuePair.Create("log.dirs", node.Data)).WithBootstrapUsers(records);
        StorageFormatter.Run(
            config,
            config.MetadataLogDir,
            StorageFormatter.NewId().ToString(),
            [StorageFormatter.CreateStandaloneVoter(config)]
        );
        return node;
    }

    /// <summary>Responds like a Kafka leader whose oldest segments exist only in remote storage.</summary>
    private sealed class TieredLeader : IRequestHandler
    {
        private int _rejections;

        public ApiKey Key => ApiKey.Fetch;

        public int Rejections => Volatile.Read(ref _rejections);

        public void Handle(Request request)
        {
            var topics = MessageCodec.Decode<FetchRequest>(request.Body, request.ApiVersion).Topics;
            Interlocked.Add(ref _rejections, topics.Count);
            request.Complete(
                new FetchResponse
                {
                    Responses = topics.ConvertAll(topic => new FetchResponse.FetchableTopicResponse
                    {
                        TopicId = topic.TopicId,
                        Partitions = [new() { ErrorCode = ErrorCode.OffsetMovedToTieredStorage }],
                    }),
                }
            );
        }
    }
}
