using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

/// <summary>Tests admin calls with several brokers and with none.</summary>
public sealed class AdminNetworkTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_call_is_routed_to_the_brokers_that_it_needs()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        await using var admin = new Admin(new AdminOptions { BootstrapServers = cluster.BootstrapServers });
        await admin.Topics.CreateAsync(new NewTopic("t", 6, 3));
        var topic = await admin.Topics.DescribeAsync("t");
        Assert.Equal(3, topic.Partitions.Select(partition => partition.Leader).Distinct().Count());
        TopicPartition[] partitions = [.. topic.Partitions.Select(partition => new TopicPartition("t", partition.Partition))];
        Assert.Equal(6, (await admin.Topics.GetEndOffsetsAsync(partitions)).Count);

        string[] groups = [.. Enumerable.Range(0, 6).Select(i => $"g{i}")];
        await Task.WhenAll(
            groups.Select(group =>
                admin.Groups.SetOffsetsAsync(group, partitions.ToDictionary(topicPartition => topicPartition, _ => new GroupOffset(0)))
            )
        );
        Assert.Equal(groups, (await admin.Groups.ListAsync()).Select(group => group.Id));
        Assert.Equal(3, (await admin.Replicas.ListLogDirsAsync()).Count);
        Assert.Equal("3", (await admin.Configs.DescribeAsync(ConfigResource.Broker(3))).Single(entry => entry.Name == "node.id").Value);

        var other = topic.Partitions[0].Leader % 3 + 1;
        await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partitions[0]] = [other!.Value] });
        Polling.Until(() =>
            admin.Topics.DescribeAsync("t").Result.Partitions[0] is { Replicas: [var only], Leader: var leader }
            && only == other
            && leader == other
        );
        Assert.Empty(await admin.Replicas.ListReassignmentsAsync());
        Assert.Equal(0, (await admin.Topics.GetEndOffsetsAsync(partitions))[partitions[0]]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Retry_after_a_lost_response_succeeds_if_the_change_was_applied()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var admin = Admins.To(broker.Port);
        broker.Faults.Add(ApiKey.CreateTopics, new RequestFault { TruncatesResponseAfterBytes = 10 });
        await admin.Topics.CreateAsync(new NewTopic("t"));
        var exists = await Assert.ThrowsAsync<AdminException>(() => admin.Topics.CreateAsync(new NewTopic("t")));
        Assert.Equal(ErrorCode.TopicAlreadyExists, exists.Error);
        broker.Faults.Add(ApiKey.DeleteTopics, new RequestFault { TruncatesResponseAfterBytes = 10 });
        await admin.Topics.DeleteAsync("t");
    }

    /// <summary>Each response is in time for a request, but the responses together are too late for the call.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Requests_of_a_user_change_share_the_call_timeout()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var patient = Admins.To(broker.Port);
        await patient.Users.SetPasswordAsync("removed", "s3cret");
        broker.Faults.Add(ApiKey.AlterUserScramCredentials, new RequestFault { Delay = TimeSpan.FromMilliseconds(600) }, int.MaxValue);
        await using var admin = new Admin(new AdminOptions { BootstrapServers = $"127.0.0.1:{broker.Port}", CallTimeoutMs = 1000 });
        await Assert.ThrowsAnyAsync<BarnabasException>(() => admin.Users.SetPasswordAsync("added", "s3cret"));
        await Assert.ThrowsAnyAsync<BarnabasException>(() => admin.Users.RemoveAsync("removed"));
    }

    [Fact]
    public async Task Disposing_the_client_fails_a_call_that_waits_for_a_leader()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var admin = Admins.To(broker.Port);
        await admin.Topics.CreateAsync(new NewTopic("t"));
        const int rejections = 1000;
        broker.Faults.Add(ApiKey.ListOffsets, new RequestFault { Error = ErrorCode.NotLeaderOrFollower }, rejections);
        var pending = admin.Topics.GetEndOffsetsAsync([new TopicPartition("t", 0)]);
        Polling.Until(() => broker.Faults.Pending < rejections);
        await admin.DisposeAsync();
        Assert.Contains("disposed", (await Assert.ThrowsAnyAsync<BarnabasException>(() => pending)).Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Calls_without_a_broker_fail_with_the_reason()
    {
        var broker = await EmbeddedBroker.StartAsync();
        var admin = new Admin(new AdminOptions { BootstrapServers = $"127.0.0.1:{broker.Port}", CallTimeoutMs = 1000 });
        var isConnected = false;
        await Polling.Until(
            () => isConnected,
            async () => isConnected = await Record.ExceptionAsync(() => admin.Topics.ListAsync()) is null
        );
        await broker.DisposeAsync();
        Func<Task>[] calls =
        [
            () => admin.Topics.ListAsync(),
            () => admin.Topics.GetEndOffsetsAsync([new TopicPartition("t", 0)]),
            () => admin.Groups.ListAsync(),
            () => admin.Groups.DescribeAsync("g"),
        ];
        var errors = await Task.WhenAll(calls.Select(call => Assert.ThrowsAnyAsync<BarnabasException>(call)));
        Assert.All(errors, error => Assert.Contains("refused", error.Message, StringComparison.OrdinalIgnoreCase));

        using var cancellation = new CancellationTokenSource();
        var waiting = admin.Groups.ListAsync(cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        var pending = admin.Groups.GetLagAsync("g");
        await admin.DisposeAsync();
        Assert.Contains("disposed", (await Assert.ThrowsAnyAsync<BarnabasException>(() => pending)).Message, StringComparison.Ordinal);
        Assert.Contains(
            "disposed",
            (await Assert.ThrowsAnyAsync<BarnabasException>(() => admin.Groups.ListAsync())).Message,
            StringComparison.Ordinal
        );
    }
}
