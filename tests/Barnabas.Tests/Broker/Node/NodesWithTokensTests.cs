using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Security.Sasl;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests nodes that authenticate to each other with OAuth tokens, whose principals are super users.</summary>
[Trait("Category", "Slow")]
public sealed class NodesWithTokensTests : IAsyncLifetime
{
    private const string Topic = "t";

    private readonly TokenServer _provider = new();
    private readonly List<TestNode> _nodes = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        _provider.Dispose();
    }

    [Fact]
    [ConfigKey("sasl.oauthbearer.token.endpoint.url"), ConfigKey("sasl.oauthbearer.client.credentials.client.id")]
    [ConfigKey("sasl.oauthbearer.client.credentials.client.secret")]
    public async Task Three_nodes_elect_and_replicate_while_the_token_provider_is_down()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        var voters = string.Join(',', ports.Select((port, index) => $"{index + 1}@127.0.0.1:{port}"));
        for (var id = 1; id <= ports.Length; id++)
        {
            // Sessions expire frequently, which forces reauthentication.
            Add(
                $"node-{id}",
                $"node.id={id}",
                $"listeners=PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:0,CONTROLLER://127.0.0.1:{ports[id - 1]}",
                $"controller.quorum.voters={voters}",
                "connections.max.reauth.ms=2000"
            );
        }

        await Task.WhenAll(_nodes.Select(node => node.Start()));
        Create(_nodes[0], replicas: 3);
        Produce();

        _provider.IsUnavailable = true;
        await _nodes[2].Stop();
        var starting = _nodes[2].Start();
        Polling.Until(() =>
            _nodes[2]
                .Log.Contains(
                    $"has no token to authenticate to other nodes, retrying: {_provider.TokenUrl} returned HTTP 503",
                    StringComparison.Ordinal
                )
        );
        Produce();
        Assert.False(starting.IsCompleted);

        _provider.IsUnavailable = false;
        await starting.WaitAsync(Polling.Limit);
        Polling.Until(() => CountIsr() == 3);
    }

    /// <summary>The node gets its inter-broker token with an assertion file, and its controller token with a client secret.</summary>
    [PeerFact(Need.Kafka)]
    [ConfigKey("sasl.oauthbearer.assertion.file")]
    public async Task Broker_joins_Kafka_and_requests_its_token_as_Kafka_does()
    {
        var (port, insidePort, controllerPort) = (Ports.Take(), Ports.Take(), Ports.Take());
        var barnabas = Add(
            "ours",
            "process.roles=broker",
            "node.id=2",
            "listeners=PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:0",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}"
        );
        File.WriteAllText(barnabas.At("assertion"), TokenServer.Assertion);
        var assertion = $"listener.name.inside.oauthbearer.sasl.oauthbearer.assertion.file={barnabas.At("assertion")}";
        barnabas.Settings.Add(assertion);
        const string Handlers = "org.apache.kafka.common.security.oauthbearer.OAuthBearer";
        var properties = barnabas.At("kafka.properties");
        File.WriteAllLines(
            properties,
            [
                "process.roles=broker,controller",
                "node.id=1",
                $"log.dirs={barnabas.At("kafka")}",
                $"controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}",
                $"listeners=PLAINTEXT://127.0.0.1:{port},INSIDE://127.0.0.1:{insidePort},CONTROLLER://127.0.0.1:{controllerPort}",
                .. Common,
                .. _provider.ValidationSettings,
                .. _provider.GetClientSettings("kafka"),
                assertion,
                // Kafka shares one login between listeners with equal JAAS options, so each listener gets a distinct option.
                .. ((string[])["inside", "controller"]).SelectMany(listener =>
                    (string[])
                        [
                            $"listener.name.{listener}.oauthbearer.sasl.jaas.config={Handlers}LoginModule required "
                                + $"listener=\"{listener}\";",
                            $"listener.name.{listener}.oauthbearer.sasl.login.callback.handler.class={Handlers}LoginCallbackHandler",
                            $"listener.name.{listener}.oauthbearer.sasl.server.callback.handler.class={Handlers}ValidatorCallbackHandler",
                        ]
                ),
            ]
        );
        KafkaServerProcess.Run("storage", "format", "--standalone", "--cluster-id", "1P25tydhShOuY3Xde4NhoQ", "--config", properties);
        using var kafka = KafkaServerProcess.Start(
            properties,
            port,
            environment: new()
            {
                ["KAFKA_OPTS"] =
                    $"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={_provider.TokenUrl},{_provider.JwksUrl} "
                    + $"-Dorg.apache.kafka.sasl.oauthbearer.allowed.files={barnabas.At("assertion")}",
            }
        );
        await barnabas.Start();
        Create(barnabas, replicas: 2, partitions: 2);
        Polling.Until(() => CountIsr() == 4);
        foreach (var name in (string[])["{0}:", "client_id={0}"])
        {
            var (kafkaText, barnabasText) = (
                name.Replace("{0}", "kafka", StringComparison.Ordinal),
                name.Replace("{0}", "ours", StringComparison.Ordinal)
            );
            var tokenRequest = _provider.Requests.FirstOrDefault(tokenRequest =>
                tokenRequest.Contains(kafkaText, StringComparison.Ordinal)
            );
            Assert.True(tokenRequest is not null, string.Join('\n', _provider.Requests));
            Polling.Until(() => _provider.Requests.Contains(tokenRequest.Replace(kafkaText, barnabasText, StringComparison.Ordinal)));
        }
    }

    private static string[] Common =>
        [
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INSIDE:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "inter.broker.listener.name=INSIDE",
            "controller.listener.names=CONTROLLER",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:node-1;User:node-2;User:node-3;User:ours;User:kafka;User:ANONYMOUS",
        ];

    private TestNode Add(string client, params string[] settings)
    {
        var page = Snippets
            .With("docs/secure/authentication.md", "sasl.enabled.mechanisms=OAUTHBEARER")
            .Replace("node-1", client)
            .Replace("…", TokenServer.Secret)
            .Replace($"{TokenServer.Issuer}/keys", _provider.JwksUrl)
            .Replace($"{TokenServer.Issuer}/token", _provider.TokenUrl);
        Assert.DoesNotContain("url=https", page);
        var node = TestNode.With(["data"], [.. settings, .. Common, .. Snippets.Commands(page)]);
        node.OpensController = true;
        _nodes.Add(node);
        return node;
    }

    private static void Create(TestNode node, short replicas, int partitions = 1)
    {
        using var client = node.Connect();
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = Topic,
                    NumPartitions = partitions,
                    ReplicationFactor = replicas,
                    Configs = [new() { Name = "min.insync.replicas", Value = "2" }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, client.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
    }

    /// <summary>Produces with acks=all to whichever node leads the partition.</summary>
    private void Produce()
    {
        var batch = LogFixture.Batch(3, new BatchOptions());
        Polling.Until(() =>
            _nodes
                .Where(node => node.IsUp)
                .Any(node =>
                {
                    using var client = node.Connect();
                    return client.Produce(Topic, 0, batch).ErrorCode == ErrorCode.None;
                })
        );
    }

    /// <summary>Returns the total ISR size of all partitions.</summary>
    private int CountIsr()
    {
        using var client = _nodes[^1].Connect();
        return client
            .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = Topic }] }, 12)
            .Topics[0]
            .Partitions.Sum(partition => partition.IsrNodes.Count);
    }
}
