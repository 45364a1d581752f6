using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Membership;

/// <summary>The coordinator forgets a group, as after a power failure, so the generations start again at 1.</summary>
[Collection(BrokersCollection.Name)]
public sealed class LostGroupTests(BrokersFixture brokers)
{
    [Fact]
    public async Task Rejected_commit_of_the_former_member_does_not_make_the_new_one_rejoin()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        WrittenRecords.Write(port, topic, 0, "a");
        using var proxy = new ProtocolProxy(port);
        TaskCompletionSource committing = new(),
            forgotten = new(),
            rejoined = new();
        var (newMembers, generations) = (0, new List<int>());
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.OffsetCommit && !rejoined.Task.IsCompleted)
            {
                committing.TrySetResult();
                exchange.Fail(ErrorCode.CoordinatorLoadInProgress);
            }
            else if (exchange.Api == ApiKey.JoinGroup && exchange.GetRequest<JoinGroupRequest>().MemberId == "")
            {
                Assert.True(Interlocked.Increment(ref newMembers) == 1 || forgotten.Task.Wait(Polling.Limit));
            }
            else if (exchange.Api == ApiKey.SyncGroup)
            {
                generations.Add(exchange.GetRequest<SyncGroupRequest>().GenerationId);
            }
            else if (exchange.Api == ApiKey.Heartbeat && generations.Count == 2)
            {
                rejoined.TrySetResult();
            }
        };
        await using var admin = new Admin(new() { BootstrapServers = $"127.0.0.1:{port}" });
        await using var consumer = new Consumer<string, string>(
            new()
            {
                BootstrapServers = proxy.BootstrapServers,
                GroupId = topic,
                GroupProtocol = GroupProtocol.Classic,
                HeartbeatInterval = TimeSpan.FromMilliseconds(100),
                EnableAutoCommit = false,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        consumer.Subscribe(topic);
        using var timeout = new CancellationTokenSource(Polling.Limit * 3);
        await using var records = consumer.ReadAsync(timeout.Token).GetAsyncEnumerator(timeout.Token);
        Assert.True(await records.MoveNextAsync());
        var commit = consumer.CommitAsync(timeout.Token);
        await committing.Task.WaitAsync(Polling.Limit);

        await admin.Groups.RemoveMembersAsync(topic, (await admin.Groups.DescribeAsync(topic)).Members);
        await admin.Groups.DeleteAsync(topic);
        forgotten.SetResult();

        Assert.Equal(ErrorCode.UnknownMemberId, (await Assert.ThrowsAnyAsync<BarnabasException>(() => commit)).Error);
        Assert.True(await records.MoveNextAsync());
        Assert.Equal([1, 1], generations);
        Assert.Equal(2, newMembers);
    }

    [Fact]
    public async Task Member_of_the_consumer_protocol_joins_again()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        WrittenRecords.Write(port, topic, 0, "a");
        using var proxy = new ProtocolProxy(port);
        await using var admin = new Admin(new() { BootstrapServers = $"127.0.0.1:{port}" });
        await using var consumer = new Consumer<string, string>(
            new()
            {
                BootstrapServers = proxy.BootstrapServers,
                GroupId = topic,
                GroupProtocol = GroupProtocol.Consumer,
                EnableAutoCommit = false,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        consumer.Subscribe(topic);
        using var timeout = new CancellationTokenSource(Polling.Limit * 3);
        await using var records = consumer.ReadAsync(timeout.Token).GetAsyncEnumerator(timeout.Token);
        Assert.True(await records.MoveNextAsync());

        var forgotten = new TaskCompletionSource();
        proxy.Intercept = exchange => Assert.True(exchange.Api != ApiKey.ConsumerGroupHeartbeat || forgotten.Task.Wait(Polling.Limit));
        await admin.Groups.RemoveMembersAsync(topic, (await admin.Groups.DescribeAsync(topic)).Members);
        await admin.Groups.DeleteAsync(topic);
        forgotten.SetResult();

        Assert.True(await records.MoveNextAsync());
        Assert.Equal("a", records.Current.Value);
    }
}
