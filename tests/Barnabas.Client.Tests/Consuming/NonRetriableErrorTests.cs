using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Checks that non-retriable errors end the read loop.</summary>
[Collection(BrokersCollection.Name)]
public sealed class NonRetriableErrorTests(BrokersFixture brokers)
{
    private static readonly TopicPartition Partition = new("t", 0);

    [Theory]
    [InlineData("assign")]
    [InlineData("seek")]
    [InlineData("subscribe")]
    [InlineData("pattern")]
    public async Task Wrong_password_ends_the_loop(string mode)
    {
        var port = brokers.Secure(BrokerKind.Barnabas).SaslPort;
        await using var consumer = Consumers.Create(port, mode is "assign" or "seek" ? null : "g", options =>
            (options.Security.Sasl, options.Security.Username, options.Security.Password) = (
                SaslMechanism.ScramSha512,
                SecureListeners.User,
                "wrong"
            )
        );
        Start(consumer, mode);
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, (await consumer.FailsAsync()).Error);
    }

    [Theory]
    [InlineData("assign", ApiKey.Metadata, ErrorCode.TopicAuthorizationFailed)]
    [InlineData("seek", ApiKey.Metadata, ErrorCode.InvalidTopicException)]
    [InlineData("subscribe", ApiKey.Metadata, ErrorCode.TopicAuthorizationFailed)]
    [InlineData("assign", ApiKey.ListOffsets, ErrorCode.TopicAuthorizationFailed)]
    [InlineData("assign", ApiKey.Fetch, ErrorCode.UnsupportedVersion)]
    [InlineData("assign", ApiKey.OffsetFetch, ErrorCode.GroupAuthorizationFailed)]
    [InlineData("assign", ApiKey.FindCoordinator, ErrorCode.GroupAuthorizationFailed)]
    [InlineData("assign", ApiKey.OffsetCommit, ErrorCode.GroupAuthorizationFailed)]
    [InlineData("subscribe", ApiKey.FindCoordinator, ErrorCode.SaslAuthenticationFailed)]
    [InlineData("subscribe", ApiKey.JoinGroup, ErrorCode.GroupAuthorizationFailed)]
    [InlineData("subscribe", ApiKey.Heartbeat, ErrorCode.GroupAuthorizationFailed)]
    [Trait("Category", "Slow")]
    public async Task Non_retriable_error_ends_the_loop_and_a_later_loop_recovers(string mode, ApiKey api, ErrorCode error)
    {
        await using var broker = await Consumers.StartBrokerAsync();
        BrokersFixture.CreateTopic(broker.Port, Partition.Topic);
        WrittenRecords.Write(broker.Port, Partition.Topic, 0, "a");
        broker.Faults.Add(api, new RequestFault { Error = error }, int.MaxValue);
        await using var consumer = Consumers.Create(broker.Port, "g", options => options.AutoCommitIntervalMs = 20);
        Start(consumer, mode);
        Assert.Equal(error, (await consumer.FailsAsync()).Error);
        broker.Faults.Clear();
        WrittenRecords.Write(broker.Port, Partition.Topic, 0, "b");

        // Responses that were already in flight may end further loops.
        Assert.Contains(await AttemptAsync().Take(100).FirstAsync(values => values.Count > 0), value => value == "b");

        async IAsyncEnumerable<List<string>> AttemptAsync()
        {
            while (true)
            {
                List<string> values = [];
                await Record.ExceptionAsync(async () => values = await consumer.TakeUntilAsync("b"));
                yield return values;
            }
        }
    }

    [Theory]
    [InlineData("subscribe")]
    [InlineData("pattern")]
    [Trait("Category", "Slow")]
    public async Task Member_joins_its_group_when_authentication_succeeds_again(string mode)
    {
        var name = brokers.NewTopic(BrokerKind.Barnabas);
        WrittenRecords.Write(brokers.Port(BrokerKind.Barnabas), name, 0, "a");
        await using var consumer = Consumers.Create(brokers.Secure(BrokerKind.Barnabas).SaslPort, name, options =>
            (options.Security.Sasl, options.Security.Username, options.Security.Password) = (SaslMechanism.ScramSha256, name, "secret")
        );
        (mode == "pattern" ? consumer.SubscribePattern : (Action<string>)(topic => consumer.Subscribe(topic)))(name);
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, (await consumer.FailsAsync()).Error);
        await using var admin = Admins.To(brokers.Port(BrokerKind.Barnabas));
        await admin.Users.SetPasswordAsync(name, "secret");
        await Polling.Until(async () => await Record.ExceptionAsync(() => consumer.TakeUntilAsync("a")) is null);
    }

    [Theory]
    [InlineData(GroupProtocol.Classic, null)]
    [InlineData(GroupProtocol.Classic, "static")]
    [InlineData(GroupProtocol.Consumer, null)]
    [InlineData(GroupProtocol.Consumer, "static")]
    [Trait("Category", "Slow")]
    public async Task Denied_member_loses_its_partitions_and_joins_again(GroupProtocol protocol, string? instanceId)
    {
        await using var broker = await Consumers.StartBrokerAsync();
        BrokersFixture.CreateTopic(broker.Port, Partition.Topic);
        WrittenRecords.Write(broker.Port, Partition.Topic, 0, "a");
        await using var consumer = Consumers.Create(broker.Port, "g", options =>
            (options.GroupProtocol, options.GroupInstanceId) = (protocol, instanceId)
        );
        consumer.Subscribe(Partition.Topic);
        await consumer.TakeUntilAsync("a");
        var heartbeat = protocol == GroupProtocol.Classic ? ApiKey.Heartbeat : ApiKey.ConsumerGroupHeartbeat;
        broker.Faults.Add(heartbeat, new RequestFault { Error = ErrorCode.GroupAuthorizationFailed }, int.MaxValue);
        Assert.Equal(ErrorCode.GroupAuthorizationFailed, (await consumer.FailsAsync()).Error);
        Assert.Empty(consumer.Assignment);
        broker.Faults.Clear();
        WrittenRecords.Write(broker.Port, Partition.Topic, 0, "b");
        Assert.Contains("b", await consumer.TakeUntilAsync("b"));
    }

    [Fact]
    public async Task Denied_member_waits_for_a_backoff_before_it_joins_again()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        BrokersFixture.CreateTopic(broker.Port, Partition.Topic);
        broker.Faults.Add(ApiKey.JoinGroup, new RequestFault { Error = ErrorCode.GroupAuthorizationFailed }, int.MaxValue);
        await using var consumer = Consumers.Create(broker.Port, "g", options => options.MaxBackoffMs = 3_600_000);
        consumer.Subscribe(Partition.Topic);
        await consumer.FailsAsync();
        using var patience = new CancellationTokenSource(300);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await consumer.ReadAsync(patience.Token).FirstAsync());
    }

    [Fact]
    public async Task Denied_offset_fetch_is_not_treated_as_a_missing_offset()
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                    ["allow.everyone.if.no.acl.found"] = "true",
                },
            }
        );
        BrokersFixture.CreateTopic(broker.Port, Partition.Topic);
        await using var admin = Admins.To(broker.Port);
        await admin.Acls.AddAsync([new Acl(AclResource.Topic, Partition.Topic, "User:other", AclOperation.All)]);
        await using var consumer = Consumers.Create(broker.Port, "g");
        var error = await Assert.ThrowsAsync<BarnabasException>(() => consumer.GetCommittedOffsetAsync(Partition));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, error.Error);
        Assert.Contains("t-0", error.Message);
        consumer.Assign(Partition);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await consumer.FailsAsync()).Error);
        Assert.Null(consumer.GetPosition(Partition));
    }

    private static void Start(Consumer<string, string> consumer, string mode)
    {
        switch (mode)
        {
            case "subscribe":
                consumer.Subscribe(Partition.Topic);
                break;
            case "pattern":
                consumer.SubscribePattern("t.*");
                break;
            case "assign":
                consumer.Assign(Partition);
                break;
            default:
                consumer.Assign(Partition);
                consumer.Seek(Partition, 0);
                break;
        }
    }
}
