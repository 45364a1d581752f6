using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Connections;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Tests that requests are routed and retried despite connection failures.</summary>
[Collection(BrokersCollection.Name)]
public sealed class RetryingRequestTests(BrokersFixture brokers)
{
    private const int TimeoutMs = 30_000;

    [Theory, OnBarnabas, OnKafka]
    public async Task Request_to_any_broker_gets_a_response(BrokerKind kind)
    {
        await using var client = brokers.Connect(kind);
        var response = await Describe(client, RequestTarget.Any);
        Assert.Equal(brokers.Port(kind), Assert.Single(response.Brokers!).Port);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Leaders_and_coordinators_are_found(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, partitions: 3);
        await using var client = brokers.Connect(kind);
        await Describe(client, new RequestTarget.Leader(topic, 2));
        await Describe(client, new RequestTarget.Coordinator(CoordinatorKind.Group, "readers"));
        await Describe(client, new RequestTarget.Coordinator(CoordinatorKind.Transaction, "writer"));
        Assert.Equal(3, client.Metadata.View.Topics[topic].Partitions.Length);
        Assert.Equal(3, client.Metadata.View.Topics[topic].Partitions.Count(partition => partition.Leader >= 0));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Request_that_expires_during_a_lookup_names_its_failure(bool isForCoordinator)
    {
        await using var client = new ClientCore(BrokersFixture.CreateSettings(Ports.Take()) with { RequestTimeoutMs = 600_000 });
        RequestTarget target = isForCoordinator ? new RequestTarget.Coordinator(CoordinatorKind.Group, "g") : new RequestTarget.Node(1);
        var message = "";
        await Polling.Until(
            () => message.Contains("refused", StringComparison.OrdinalIgnoreCase),
            async () => message = (await Assert.ThrowsAsync<BarnabasException>(() => Describe(client, target, 100))).Message
        );
        Assert.Contains("no broker was found for DescribeCluster", message);
    }

    [Fact]
    public async Task Lost_connections_and_retriable_errors_are_retried()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var client = new ClientCore(BrokersFixture.CreateSettings(broker.Port));
        broker.Faults.Add(ApiKey.DescribeCluster, new RequestFault { DropsConnection = true });
        broker.Faults.Add(ApiKey.DescribeCluster, new RequestFault { TruncatesResponseAfterBytes = 10 });
        broker.Faults.Add(ApiKey.DescribeCluster, new RequestFault { Error = ErrorCode.BrokerNotAvailable });
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Describe(client, RequestTarget.Any));
        Assert.Equal(ErrorCode.BrokerNotAvailable, error.Error);
        Assert.Contains("DescribeCluster to 127.0.0.1", error.Message, StringComparison.Ordinal);
        broker.Faults.Add(ApiKey.DescribeCluster, new RequestFault { Error = ErrorCode.CoordinatorLoadInProgress });
        Assert.Single((await Describe(client, RequestTarget.Any)).Brokers!);
    }

    private static Task<DescribeClusterResponse> Describe(ClientCore client, RequestTarget target, int timeoutMs = TimeoutMs) =>
        client.SendAsync<DescribeClusterResponse>(
            target,
            _ => new DescribeClusterRequest(),
            response => response.ErrorCode,
            timeoutMs,
            CancellationToken.None
        );
}
