using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

[Collection(BrokersCollection.Name)]
public sealed class GroupAdminTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    [Trait("Category", "Slow")]
    public async Task Group_members_and_their_lag_are_described(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, partitions: 2);
        WrittenRecords.Write(brokers.Port(kind), topic, 1, ["a", "b", "c"]);
        await using var admin = Admins.To(brokers.Port(kind));
        foreach (var protocol in new[] { GroupKind.Classic, GroupKind.Consumer })
        {
            var group = $"{protocol}-of-{topic}";
            await using (
                var consumer = new Consumer<string, string>(
                    brokers.Connect(kind),
                    new ConsumerSettings
                    {
                        Reset = OffsetReset.Earliest,
                        UsesConsumerProtocol = protocol == GroupKind.Consumer,
                        Member = new MemberSettings
                        {
                            GroupId = group,
                            HeartbeatIntervalMs = 100,
                            Assignors = [new RangeAssignor()],
                        },
                    }
                )
            )
            {
                consumer.Subscribe(topic);
                await foreach (var record in consumer.ReadAsync())
                {
                    await consumer.CommitAsync();
                    break;
                }

                Polling.Until(() =>
                    admin.Groups.DescribeAsync(group).Result is { State: GroupState.Stable, Members: [{ Partitions.Count: 2 }] }
                );
                var described = await admin.Groups.DescribeAsync(group);
                Assert.Equal((protocol, "tests"), (described.Kind, described.Members[0].ClientId));
                Assert.Equal(brokers.Port(kind), (await admin.Groups.FindCoordinatorAsync(group)).Port);
                Assert.Contains(
                    new GroupSummary(group, protocol, GroupState.Stable) { ProtocolType = "consumer" },
                    await admin.Groups.ListAsync()
                );
                var lag = await admin.Groups.GetLagAsync(group);
                Assert.Equal(
                    [(0, null), (1, 2L)],
                    lag.Select(entry => (entry.Partition.Partition, entry.Partition.Partition == 0 ? null : entry.Lag))
                );
                Assert.All(lag, entry => Assert.Equal(described.Members[0].Id, entry.Member!.Id));
                var rejected = await Assert.ThrowsAsync<AdminException>(() => admin.Groups.DeleteAsync(group));
                Assert.Equal(ErrorCode.NonEmptyGroup, rejected.Error);
            }

            Polling.Until(() => admin.Groups.DescribeAsync(group).Result.State == GroupState.Empty);
        }
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Lag_counts_only_readable_records(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var partition = new TopicPartition(topic, 0);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, Enumerable.Range(0, 10).Select(n => $"{n}"));
        await using var admin = Admins.To(brokers.Port(kind));
        await admin.Groups.SetOffsetsAsync(topic, new Dictionary<TopicPartition, GroupOffset> { [partition] = new(3) });
        Assert.Equal(7, Assert.Single(await admin.Groups.GetLagAsync(topic)).Lag);

        // Delete records that the group has not read, as retention would.
        await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [partition] = 8 });
        Assert.Equal(2, Assert.Single(await admin.Groups.GetLagAsync(topic)).Lag);

        // The records of an open transaction are not readable yet.
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}", TransactionalId = topic }
        );
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, "k", "10");
        Assert.Equal(2, Assert.Single(await admin.Groups.GetLagAsync(topic)).Lag);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Offsets_are_set_fetched_and_deleted(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, partitions: 2);
        var (group, first, second) = ($"offsets-of-{topic}", new TopicPartition(topic, 0), new TopicPartition(topic, 1));
        await using var admin = Admins.To(brokers.Port(kind));
        await admin.Groups.SetOffsetsAsync(
            group,
            new Dictionary<TopicPartition, GroupOffset> { [first] = new(7, "by hand"), [second] = new(8) }
        );
        Assert.Equal(new GroupOffset(7, "by hand"), (await admin.Groups.GetOffsetsAsync(group))[first]);
        await admin.Groups.DeleteOffsetsAsync(group, [first]);
        Assert.Equal(second, Assert.Single(await admin.Groups.GetOffsetsAsync(group)).Key);

        // Offsets can outlive their topic, and computing the lag must not wait for a leader of the deleted topic.
        await admin.Topics.DeleteAsync(topic);
        Polling.Until(() =>
            admin.Groups.GetOffsetsAsync(group).Result.Count == 0 || admin.Groups.GetLagAsync(group).Result is [{ End: null }]
        );
        var missing = await Assert.ThrowsAsync<AdminException>(() => admin.Groups.DeleteAsync([$"no-{group}"]));
        Assert.Equal(ErrorCode.GroupIdNotFound, missing.Error);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Static_member_can_be_removed_from_its_group(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var group = $"left-of-{topic}";
        await using var admin = Admins.To(brokers.Port(kind));
        var consumer = new Consumer<string, string>(
            brokers.Connect(kind),
            new ConsumerSettings
            {
                Member = new MemberSettings
                {
                    GroupId = group,
                    InstanceId = "static",
                    HeartbeatIntervalMs = 100,
                    Assignors = [new RangeAssignor()],
                },
            }
        );
        consumer.Subscribe(topic);
        var reading = consumer.ReadAsync().GetAsyncEnumerator();
        var next = reading.MoveNextAsync().AsTask();
        Polling.Until(() => consumer.Assignment.Count == 1);
        await consumer.DisposeAsync();
        Assert.False(await next);

        // A static member stays in the group when it stops.
        var members = (await admin.Groups.DescribeAsync(group)).Members;
        Assert.Equal("static", Assert.Single(members).InstanceId);
        await admin.Groups.RemoveMembersAsync(group, members);
        Assert.Empty((await admin.Groups.DescribeAsync(group)).Members);
        await admin.Groups.DeleteAsync(group);
    }
}
