using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Tests the producer and the admin client with brokers that offer only the API versions of Kafka 2.8 to 3.9.</summary>
[Collection(BrokersCollection.Name)]
public sealed class OlderBrokerTests(BrokersFixture brokers)
{
    public static TheoryData<string> Releases => [.. KafkaRelease.Names];

    [Theory, MemberData(nameof(Releases))]
    public Task Transactions_commit_and_abort_records_and_offsets(string release) => RunTransactionsAsync(BrokerKind.Barnabas, release);

    [Theory, OnKafka("2.8"), OnKafka("3.6")]
    public Task Transactions_work_against_Kafka_in_old_versions(BrokerKind kind, string release) => RunTransactionsAsync(kind, release);

    [Theory, OnBarnabas("2.8"), OnBarnabas("3.0"), OnBarnabas("3.3"), OnBarnabas("3.9"), OnKafka("2.8")]
    public async Task Admin_operations_work(BrokerKind kind, string release)
    {
        using var proxy = new ProtocolProxy(brokers.Port(kind)) { Release = new(release) };
        await using var admin = Admins.To(proxy.Port);
        var name = $"old-{release}";
        var partition = new TopicPartition(name, 0);
        await admin.Topics.CreateAsync(new NewTopic(name, Partitions: 1));
        await admin.Topics.SetPartitionCountAsync(name, 2);
        WrittenRecords.Write(brokers.Port(kind), name, 0, "a", "b", "c");
        Assert.Contains(await admin.Topics.ListAsync(), topic => topic.Name == name && topic.Partitions.Count == 2);
        Assert.Equal(1, (await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [partition] = 1 }))[partition]);
        Assert.Equal(3, (await admin.Topics.GetEndOffsetsAsync([partition]))[partition]);

        var resource = new ConfigResource(ConfigKind.Topic, name);
        await admin.Configs.SetAsync(resource, new Dictionary<string, string?> { ["segment.ms"] = "86400000" });
        Assert.Contains(await admin.Configs.DescribeAsync(resource), entry => entry.Name == "segment.ms");

        Assert.Equal(ErrorCode.GroupIdNotFound, (await Assert.ThrowsAsync<AdminException>(() => admin.Groups.DescribeAsync(name))).Error);
        await admin.Groups.SetOffsetsAsync(name, new Dictionary<TopicPartition, GroupOffset> { [partition] = new(2, "note") });
        Assert.Equal("note", (await admin.Groups.GetOffsetsAsync(name))[partition].Metadata);
        Assert.Equal(1, Assert.Single(await admin.Groups.GetLagAsync(name)).Lag);
        Assert.Equal(GroupKind.Classic, (await admin.Groups.ListAsync()).Single(group => group.Id == name).Kind);
        Assert.Equal(proxy.Port, (await admin.Groups.FindCoordinatorAsync(name)).Port);
        await admin.Groups.DeleteOffsetsAsync(name, [partition]);

        var cluster = await admin.Cluster.DescribeAsync();
        Assert.Equal(Assert.Single(cluster.Brokers).Id, cluster.Controller);
        Assert.NotEmpty(await admin.Replicas.ListLogDirsAsync());
        Assert.Empty(await admin.Replicas.ListReassignmentsAsync());
        await admin.Replicas.ElectPreferredLeadersAsync([partition]);
        await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partition] = [cluster.Brokers[0].Id] });
        Assert.Empty(await admin.Transactions.DescribeProducersAsync(partition));
        await admin.Quotas.SetAsync(new QuotaEntity(null, name, null), new Dictionary<string, double?> { ["producer_byte_rate"] = null });
        Assert.DoesNotContain(await admin.Quotas.ListAsync(), quota => quota.Entity.ClientId == name);
        Assert.Contains(await admin.Users.ListAsync(), user => user.Name == SecureListeners.User);
        await admin.Topics.DeleteAsync(name);
    }

    [Fact]
    public async Task SCRAM_and_delegation_tokens_work_with_Kafka_2_8()
    {
        using var proxy = new ProtocolProxy(brokers.Secure(BrokerKind.Barnabas).SaslPort) { Release = new("2.8") };
        var options = new AdminOptions { BootstrapServers = proxy.BootstrapServers };
        (options.Security.Sasl, options.Security.Username, options.Security.Password) = (
            SaslMechanism.ScramSha512,
            SecureListeners.User,
            SecureListeners.Password
        );
        await using var admin = new Admin(options);

        var token = await admin.Tokens.CreateAsync();
        await admin.Tokens.ExpireAsync(token.Hmac);

        Assert.Equal(token.Owner, token.Requester);
        var error = await Assert.ThrowsAsync<BarnabasException>(() => admin.Tokens.CreateAsync(owner: "User:other"));
        Assert.Contains("supports CreateDelegationToken only up to version 2", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_operation_that_the_broker_lacks_names_the_release_that_it_needs()
    {
        using var proxy = new ProtocolProxy(brokers.Port(BrokerKind.Barnabas)) { Release = new("2.8") };
        await using var admin = Admins.To(proxy.Port);

        await AssertUnsupportedAsync(admin.Transactions.ListAsync(), "does not support ListTransactions; this operation needs Kafka 3.0");
        await AssertUnsupportedAsync(admin.Quorum.DescribeAsync(), "needs a KRaft cluster");
        await AssertUnsupportedAsync(admin.Configs.ListAsync(ConfigKind.Group), "needs Kafka 4.1");
    }

    [Fact]
    public async Task A_broker_that_is_too_old_for_the_handshake_fails_the_first_send()
    {
        using var proxy = new ProtocolProxy(brokers.Port(BrokerKind.Barnabas))
        {
            Intercept = exchange => exchange.Fail(ErrorCode.UnsupportedVersion),
        };
        await using var producer = Producers.To(proxy.Port);

        await AssertUnsupportedAsync(producer.SendAsync("orders", null, "x").AsTask(), "needs Kafka 2.8 or later");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Changes_reach_the_controller_of_a_ZooKeeper_cluster()
    {
        const int controller = 3;
        var rejections = 0;
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        using var proxy = new ProtocolProxy(cluster.GetPort(1), cluster.GetPort(2), cluster.GetPort(controller)) { Release = new("2.8") };
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Metadata)
            {
                exchange.EditResponse<MetadataResponse>(response => response.ControllerId = controller);
            }
            else if (exchange.Api is ApiKey.CreateTopics or ApiKey.DeleteTopics && exchange.BrokerPort != cluster.GetPort(controller))
            {
                Interlocked.Increment(ref rejections);
                exchange.Fail(ErrorCode.NotController);
            }
        };
        await using var admin = Admins.To(proxy.Port);

        await admin.Topics.CreateAsync(new NewTopic("orders"));
        await admin.Topics.DeleteAsync("orders");

        // The client knows the controller by now, and does not try the other brokers in turn.
        for (var call = 0; call < 10; call++)
        {
            rejections = 0;
            await Assert.ThrowsAsync<AdminException>(() => admin.Topics.DeleteAsync("missing"));
            Assert.InRange(rejections, 0, 1);
        }
    }

    private static async Task AssertUnsupportedAsync(Task operation, string text)
    {
        var error = await Assert.ThrowsAnyAsync<BarnabasException>(() => operation);
        Assert.Equal(ErrorCode.UnsupportedVersion, error.Error);
        Assert.Contains(text, error.Message, StringComparison.Ordinal);
    }

    private async Task RunTransactionsAsync(BrokerKind kind, string release)
    {
        var topic = brokers.NewTopic(kind);
        var partition = new TopicPartition(topic, 0);
        using var proxy = new ProtocolProxy(brokers.Port(kind)) { Release = new(release) };
        await using var producer = new Producer<string?, string?>(
            new() { BootstrapServers = proxy.BootstrapServers, TransactionalId = topic }
        );
        foreach (var (value, offset) in new[] { ("first", 1L), ("aborted", 2), ("last", 3), ("aborted", 4) })
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(topic, null, value);
            await transaction.SendOffsetsAsync(new ConsumerGroup(topic), [new(partition, offset)]);
            await (value == "aborted" ? transaction.AbortAsync() : transaction.CommitAsync());
        }

        await using var idempotent = Producers.To(proxy.Port);
        await idempotent.SendAsync(topic, null, "plain");
        await using var admin = Admins.To(proxy.Port);
        Assert.Equal(["first", "last", "plain"], TopicReader.ReadCommitted(brokers.Port(kind), topic).Select(record => record.Value));
        Assert.Equal(3, (await admin.Groups.GetOffsetsAsync(topic))[partition].Offset);
    }
}
