using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Sharing;

/// <summary>Checks that the admin client handles share groups and streams groups.</summary>
[Collection(QueueCollection.Name)]
[Trait("Category", "Slow")]
public sealed class GroupTypeAdminTests(QueueBrokers brokers)
{
    [Theory, OnBarnabas, OnKafka44]
    public async Task Share_group_is_described_moved_and_deleted(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind, "a", "b", "c", "d");
        var (groups, name, partition) = (queue.Admin.Groups, queue.Name, queue.Partition);
        await using (var consumer = queue.Subscribe(options => options.AcknowledgementMode = ShareAcknowledgementMode.Explicit))
        {
            consumer.Acknowledge((await queue.TakeAsync(consumer, 3))[2]);
            await consumer.CommitAsync();

            var described = await groups.DescribeAsync(name);
            Assert.Equal((GroupKind.Share, GroupState.Stable, "simple"), (described.Kind, described.State, described.Assignor));
            Assert.Equal([partition], Assert.Single(described.Members).Partitions);
            Assert.Contains(await groups.ListAsync(), group => group.Id == name && group.Kind == GroupKind.Share);
            var lag = Assert.Single(await groups.GetLagAsync(name));
            Assert.Equal((0, 4, 3, described.Members[0].Id), (lag.Committed, lag.End, lag.Lag, Assert.Single(lag.Members).Id));
            Assert.Equal(new ShareGroupOffset(0, 3), (await queue.Admin.ShareGroups.GetOffsetsAsync(name))[partition]);
            Assert.Equal(ErrorCode.NonEmptyGroup, (await Assert.ThrowsAsync<AdminException>(() => MoveAsync(3))).Error);
            Assert.Equal(ErrorCode.NonEmptyGroup, (await Assert.ThrowsAsync<AdminException>(() => groups.DeleteAsync(name))).Error);
        }

        await MoveAsync(3);
        Assert.Equal(3, (await groups.GetOffsetsAsync(name))[partition].Offset);
        Assert.Equal(1, Assert.Single(await groups.GetLagAsync(name)).Lag);
        var partial = await Assert.ThrowsAsync<AdminException>(() => groups.DeleteOffsetsAsync(name, [new(name, 1)]));
        Assert.Contains($"the request omits {partition}", partial.Message, StringComparison.Ordinal);
        await groups.DeleteOffsetsAsync(name, [partition]);
        Assert.Empty(await groups.GetOffsetsAsync(name));
        await groups.DeleteAsync(name);
        Assert.Equal(ErrorCode.GroupIdNotFound, (await Assert.ThrowsAsync<AdminException>(() => groups.DescribeAsync(name))).Error);

        Task MoveAsync(long offset) =>
            groups.SetOffsetsAsync(name, new Dictionary<TopicPartition, GroupOffset> { [partition] = new(offset) });
    }

    [Theory, OnBarnabas, OnKafka44]
    public async Task Streams_group_is_described_with_tasks_topology_and_lag(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind, "a", "b");
        var (groups, name, wide) = (queue.Admin.Groups, $"{queue.Name}-app", $"{queue.Name}-wide");
        using var wire = new WireClient(queue.Port);
        var epoch = Heartbeat(
            new StreamsGroupHeartbeatRequest
            {
                RebalanceTimeoutMs = 600_000,
                ProcessId = "process",
                ClientTags = [],
                ActiveTasks = [],
                StandbyTasks = [],
                WarmupTasks = [],
                Topology = new()
                {
                    Subtopologies =
                    [
                        new()
                        {
                            SubtopologyId = "0",
                            SourceTopics = [queue.Name, wide],
                            StateChangelogTopics = [new() { Name = $"{name}-log" }],
                        },
                    ],
                },
            }
        );
        Assert.Equal(GroupState.NotReady, (await groups.DescribeAsync(name)).State);
        Assert.Contains(await new ClusterDiagnosis(queue.Admin).CheckGroupsAsync(default), finding =>
            finding.ToString().Contains($"streams group {name} is not ready", StringComparison.Ordinal)
        );
        BrokersFixture.CreateTopic(queue.Port, wide, partitions: 2);
        Polling.Until(() =>
        {
            epoch = Heartbeat(new StreamsGroupHeartbeatRequest { MemberEpoch = epoch });
            return groups.DescribeAsync(name).Result.Members[0].Streams!.ActiveTasks.Count == 2;
        });

        Heartbeat(
            new StreamsGroupHeartbeatRequest
            {
                MemberEpoch = epoch,
                UserEndpoint = new() { Host = "app", Port = 8080 },
            }
        );
        var described = await groups.DescribeAsync(name);
        var (member, part) = (described.Members[0], Assert.Single(described.Topology!.Subtopologies));
        Assert.Equal((GroupKind.Streams, "process", "app:8080"), (described.Kind, member.Streams!.ProcessId, member.Streams.Endpoint));
        Assert.Equal("0_0 0_1", string.Join(' ', member.Streams.ActiveTasks));
        Assert.Equal([queue.Partition, new(wide, 0), new(wide, 1)], member.Partitions.Order());
        Assert.Equal([queue.Name, wide, $"{name}-log"], part.SourceTopics.Order().Concat(part.ChangelogTopics));
        Assert.All(await groups.GetLagAsync(name), lag => Assert.Equal(member.Id, lag.Member?.Id));

        Heartbeat(new StreamsGroupHeartbeatRequest { MemberEpoch = -1 });
        await groups.SetOffsetsAsync(name, new Dictionary<TopicPartition, GroupOffset> { [queue.Partition] = new(1) });
        Assert.Equal(1, Assert.Single(await groups.GetLagAsync(name)).Lag);
        await groups.DeleteAsync(name);
        Assert.DoesNotContain(await groups.ListAsync(), group => group.Id == name);

        int Heartbeat(StreamsGroupHeartbeatRequest request)
        {
            (request.GroupId, request.MemberId) = (name, "member");
            var response = Polling.Retry(() => wire.Call<StreamsGroupHeartbeatResponse>(request, 0), each => each.ErrorCode.IsRetriable());
            Assert.True(response.ErrorCode == ErrorCode.None, $"{response.ErrorCode}: {response.ErrorMessage}");
            return response.MemberEpoch;
        }
    }

    [Theory, OnBarnabas, OnKafka44]
    public async Task Diagnosis_finds_a_dead_letter_topic_that_would_drop_records(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind);
        var topic = $"dlq.{queue.Name}";
        WaitForFinding(null);
        await queue.ConfigureAsync("errors.deadletterqueue.topic.name", "dead");
        if (kind == BrokerKind.Barnabas)
        {
            WaitForFinding("share.version is below 2");
            await queue.Admin.Cluster.SetFeatureAsync("share.version", 2);
        }

        WaitForFinding("does not start with 'dlq.'");
        await queue.ConfigureAsync("errors.deadletterqueue.topic.name", topic);
        WaitForFinding($"topic {topic} does not exist");
        BrokersFixture.CreateTopic(queue.Port, topic);
        WaitForFinding($"topic {topic} does not accept them");
        await queue.Admin.Configs.SetAsync(
            ConfigResource.Topic(topic),
            new Dictionary<string, string?> { ["errors.deadletterqueue.group.enable"] = "true" }
        );
        WaitForFinding(null);

        void WaitForFinding(string? text) =>
            Polling.Until(
                () =>
                    ShareGroupDiagnosis.CheckAsync(queue.Admin, [queue.Name], queue.Limit).Result.SingleOrDefault() is var finding
                    && (text is null ? finding is null : $"{finding}".Contains(text, StringComparison.Ordinal)),
                $"{text}"
            );
    }
}
