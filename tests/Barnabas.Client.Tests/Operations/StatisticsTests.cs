using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Operations.Statistics;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Operations;

/// <summary>Tests the statistics of running brokers through the client.</summary>
public sealed class StatisticsTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2),
        Range = TimeGrid.MinRange;

    [Theory]
    [InlineData(5, 1, 300), InlineData(60, 10, 360), InlineData(360, 60, 360), InlineData(1440, 300, 288), InlineData(10080, 1800, 336)]
    public void Grid_is_aligned_and_covers_the_range(int minutes, int stepSeconds, int count)
    {
        var grid = TimeGrid.Create(TimeSpan.FromMinutes(minutes), 1_700_000_123_456);
        Assert.Equal((stepSeconds * 1000, count), (grid.StepMs, grid.Count));
        Assert.Equal((0, grid.EndMs), (grid.EndMs % grid.StepMs, grid.GetTimeMs(count - 1)));
    }

    [Theory]
    [InlineData("Rising", 0.0, 10.0, 20.0, 30.0), InlineData("Falling", 30.0, double.NaN, 20.0, 10.0)]
    [InlineData("Steady", 100.0, 104.0, 101.0, 105.0), InlineData("Unknown", double.NaN, 5.0)]
    public void Trend_determines_the_direction(string expected, params double[] trend) =>
        Assert.Equal(expected, $"{new GroupLagSummary("g", 0, [], trend).Direction}");

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Three_brokers_report_traffic_and_lag_and_name_a_missing_broker()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(
            3,
            new EmbeddedClusterOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["offsets.topic.num.partitions"] = "1",
                    ["transaction.state.log.num.partitions"] = "1",
                    ["log.retention.ms"] = "-1",
                },
            }
        );
        await using var admin = new Admin(new AdminOptions { BootstrapServers = cluster.BootstrapServers });
        var statistics = admin.Statistics;
        await admin.Topics.CreateAsync([
            new("spread")
            {
                ReplicaAssignment =
                [
                    [1],
                    [2],
                    [3],
                ],
            },
            new("replicated", 1, 3),
        ]);
        await UntilAsync(() => statistics.GetTopicHistoryAsync("replicated", Range, Timeout), each => each.Coverage.Responded.Count == 3);

        // Every partition has a committed record of 3 hours ago, a marker, an aborted record and another marker.
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = cluster.BootstrapServers, TransactionalId = "x" }
        );
        foreach (var commits in new[] { true, false })
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync("replicated", "k", "v");
            for (var i = 0; i < 3; i++)
            {
                await producer.SendAsync(
                    new ProduceRecord<string, string>("spread", "k", "v") { Partition = i, Timestamp = DateTimeOffset.UtcNow.AddHours(-3) }
                );
            }

            await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
        }

        await BacklogTests.CommitAsync(admin, "behind", "spread", 0, 0, 0);
        await BacklogTests.CommitAsync(admin, "done", "spread", 1, 1, 1);
        var summary = await UntilAsync(
            () => statistics.GetSummaryAsync(Timeout),
            each =>
                each.Groups.GetValueOrDefault("done") is { Records: 0, Seconds: 0 }
                && each.Groups.GetValueOrDefault("behind") is { Records: 12, Seconds: > 0 }
        );
        Assert.Equal(3, (int)summary.Groups["behind"].Seconds!.Value / 3600);
        await UntilAsync(() => statistics.GetGroupHistoryAsync("behind", Range, Timeout), each => each.LagRecords.Contains(12));

        await using var plain = new Producer<string, string>(new ProducerOptions { BootstrapServers = cluster.BootstrapServers });
        async Task<T> AfterProduceAsync<T>(Func<Task<T>> read)
        {
            await plain.SendAsync("replicated", "k", "v");
            return await read();
        }

        await UntilAsync(
            () => AfterProduceAsync(() => statistics.GetSummaryAsync(Timeout)),
            each => each.GetRates("replicated", [1, 2, 3])?.BytesIn > 0
        );
        var topic = await UntilAsync(
            () => AfterProduceAsync(() => statistics.GetTopicHistoryAsync("replicated", Range, Timeout)),
            each => each.Traffic.RecordsIn.Any(rate => rate > 0)
        );
        Assert.DoesNotContain(topic.Traffic.BytesOut, rate => rate > 0); // Replication is not client traffic.
        var history = await UntilAsync(
            () => AfterProduceAsync(() => statistics.GetClusterHistoryAsync(Range, Timeout)),
            each => !each.IsPartial[^1] && each.Total.ProduceP99Ms[^1] > 0
        );
        Assert.Equal(history.Nodes.Values.Sum(node => node.DiskBytes[^1]), history.Total.DiskBytes[^1]);
        Assert.All(history.Nodes.Values, node => Assert.True(node.DiskBytes[^1] > 0 && node.Connections[^1] > 0));

        // A coordinator falls back to fetches, as it does for an Apache Kafka leader.
        var coordinator = (await admin.Groups.FindCoordinatorAsync("behind")).Id;
        var victim = (coordinator % 3) + 1;
        cluster.GetFaults(victim).Add(ApiKey.DescribeStatistics, new RequestFault { Error = ErrorCode.UnsupportedVersion }, int.MaxValue);
        await BacklogTests.CommitAsync(admin, "late", "spread", 2, 2, 2);
        summary = await UntilAsync(
            () => statistics.GetSummaryAsync(Timeout),
            each => each.Groups.GetValueOrDefault("late") is { Records: 0, Seconds: 0 }
        );
        Assert.Equal((victim, UnknownReason.NotSupported), summary.Coverage.Missing.Select(node => (node.NodeId, node.Reason)).Single());
        Assert.Equal((false, null), (summary.Coverage.IsUnsupported, summary.GetRates("spread", [1, 2, 3])));
        cluster.GetFaults(victim).Clear();

        await cluster.StopAsync(victim);
        var brief = TimeSpan.FromSeconds(1.5);
        summary = await UntilAsync(
            () => statistics.GetSummaryAsync(brief),
            each => each.Coverage.Responded.Count == 2 && each.Groups.GetValueOrDefault("behind") is { Records: null }
        );
        Assert.Equal((victim, UnknownReason.NoResponse), summary.Coverage.Missing.Select(node => (node.NodeId, node.Reason)).Single());
        await UntilAsync(
            () => statistics.GetBacklogsAsync(["behind"], brief),
            each =>
                each.Groups["behind"] is { Records: null } group
                && group.Partitions.Count(partition => partition.Records == 4) == 2
                && group.Partitions[victim - 1] is { Records: null, Unknown: UnknownReason.NoLeader }
        );

        var restartMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await cluster.RestartAsync(victim);
        history = await UntilAsync(
            () => statistics.GetClusterHistoryAsync(Range, brief),
            each => each.Coverage.IsComplete && each.Nodes[victim].DiskBytes[^1] > 0
        );
        Assert.All(Enumerable.Range(0, history.Grid.Count).Where(i => history.Grid.GetTimeMs(i) <= restartMs), i =>
            Assert.True(history.IsPartial[i] && double.IsNaN(history.Nodes[victim].DiskBytes[i]))
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Principal_sees_only_what_it_may_describe()
    {
        using var secure = new SecureListeners();
        var config = secure.CreateBrokerConfig(port: 0, controllerPort: 0).ToDictionary(StringComparer.Ordinal);
        config["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        config["super.users"] = "User:ANONYMOUS";
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = config });
        await using var root = Admins.To(broker.Port);
        await root.Statistics.GetSummaryAsync(Timeout);
        await root.Users.SetPasswordAsync(SecureListeners.User, SecureListeners.Password);
        var principal = $"User:{SecureListeners.User}";
        await root.Acls.AddAsync([
            new(AclResource.Topic, "open", principal, AclOperation.Describe),
            new(AclResource.Group, "mine", principal, AclOperation.Describe),
        ]);
        await UntilAsync(() => root.Acls.ListAsync(), acls => acls.Count == 2);
        foreach (var topic in new[] { "open", "secret" })
        {
            BrokersFixture.CreateTopic(broker.Port, topic);
            WrittenRecords.Write(broker.Port, topic, 0, "a", "b");
            await BacklogTests.CommitAsync(root, "mine", topic, 0);
            await BacklogTests.CommitAsync(root, "theirs", topic, 0);
        }

        await using var user = new Admin(
            new AdminOptions
            {
                BootstrapServers = $"127.0.0.1:{secure.SaslPort}",
                ClientId = "visitor",
                Security =
                {
                    Sasl = SaslMechanism.ScramSha256,
                    Username = SecureListeners.User,
                    Password = SecureListeners.Password,
                },
            }
        );
        await UntilAsync(() => root.Statistics.GetSummaryAsync(Timeout), each => each.Groups.GetValueOrDefault("theirs")?.Records == 4);
        var summary = await UntilAsync(
            () =>
            {
                WrittenRecords.Write(broker.Port, "secret", 0, "c");
                WrittenRecords.Write(broker.Port, "open", 0, "c");
                return user.Statistics.GetSummaryAsync(Timeout);
            },
            each => each.Topics.Count > 0 && each.Groups.Count > 0
        );
        Assert.Equal("open", Assert.Single(summary.Topics).Key);
        var group = Assert.Single(summary.Groups).Value;
        Assert.Equal(("mine", "open", 0), (group.Id, Assert.Single(group.Topics).Topic, group.Trend.Count));

        Assert.True((await user.Statistics.GetClusterHistoryAsync(Range, Timeout)).Coverage.IsDenied);
        Assert.True((await user.Statistics.GetTopicHistoryAsync("open", Range, Timeout)).Coverage.IsComplete);
        Assert.True((await user.Statistics.GetTopicHistoryAsync("secret", Range, Timeout)).Coverage.IsDenied);
        Assert.True((await user.Statistics.GetGroupHistoryAsync("absent", Range, Timeout)).Coverage.IsDenied);
        Assert.True((await user.Statistics.GetGroupHistoryAsync("mine", Range, Timeout)).Coverage.IsDenied);
        var unread = await user.Calls.SendAsync<DescribeStatisticsResponse>(
            RequestTarget.Any,
            new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.UnreadRecords },
            _ => ErrorCode.None,
            user.Calls.Begin(default)
        );
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, unread.ErrorCode);

        // The age needs Read on the topic.
        var backlogs = (await user.Statistics.GetBacklogsAsync(["mine", "theirs"], Timeout)).Groups;
        Assert.True(backlogs["mine"].Partitions is [{ Records: > 2, Seconds: null, Unknown: UnknownReason.NoPermission }]);
        Assert.Equal((UnknownReason.NoPermission, null), (backlogs["theirs"].Unknown, backlogs["theirs"].Records));

        var own = (await user.Statistics.GetClientsAsync(Timeout)).Connections;
        Assert.NotEmpty(own);
        Assert.All(own, each => Assert.Equal((principal, "SASL_PLAINTEXT"), (each.Principal, each.SecurityProtocol)));
        Assert.Contains(own, each => each is { ClientId: "visitor", SoftwareName: "barnabas", SoftwareVersion.Length: > 0 });
        var all = await root.Statistics.GetClientsAsync(Timeout);
        Assert.Equal(
            ["User:ANONYMOUS", principal],
            all.Connections.Select(each => each.Principal).Distinct().Order(StringComparer.Ordinal)
        );
    }

    private static async Task<T> UntilAsync<T>(
        Func<Task<T>> read,
        Func<T, bool> condition,
        [System.Runtime.CompilerServices.CallerArgumentExpression(nameof(condition))] string description = ""
    )
    {
        var result = await read();
        await Polling.Until(
            () => condition(result),
            async () =>
            {
                await Task.Delay(50);
                result = await read();
            },
            description
        );
        return result;
    }
}
