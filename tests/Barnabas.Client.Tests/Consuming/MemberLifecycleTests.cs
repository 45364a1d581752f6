using System.Globalization;
using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Tests the lifecycle of group members: rebalances, duplicate instance IDs, subscriptions and slow processing.</summary>
[Collection(BrokersCollection.Name)]
public sealed class MemberLifecycleTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Member_that_leaves_during_a_rebalance_does_not_delay_it(BrokerKind kind)
    {
        var topic = CreateTopicWithRecords(kind, 1, 5);
        var settings = Reader.Member("g-" + topic, change: member => member with { SessionTimeoutMs = 300_000 });
        var processing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var slow = new Reader(Subscribe(kind, settings, topic), async _ =>
        {
            processing.TrySetResult();
            await release.Task;
        });
        await processing.Task;
        await using (new Reader(Subscribe(kind, settings, topic)))
        {
            using var client = new WireClient(brokers.Port(kind));
            Polling.Until(() =>
                client.Call<DescribeGroupsResponse>(new DescribeGroupsRequest { Groups = ["g-" + topic] }, 5).Groups[0]
                    is { GroupState: "PreparingRebalance", Members.Count: 2 }
            );
        }

        release.SetResult();
        Polling.Until(() => slow.Handled.Count == 5);
    }

    [Fact]
    public async Task Subscribing_while_a_loop_waits_delivers_records()
    {
        var topic = CreateTopicWithRecords(BrokerKind.Barnabas, 1, 3);
        await using var reader = new Reader(
            new Consumer<string, string>(brokers.Connect(BrokerKind.Barnabas), Reader.Member("g-" + topic))
        );
        Polling.Until(() => reader.Consumer.IsReaderWaiting);
        reader.Consumer.Subscribe(topic);
        Polling.Until(() => reader.Handled.Count == 3);
    }

    [Fact]
    public async Task Listener_exception_is_reported_and_reading_continues()
    {
        var topic = CreateTopicWithRecords(BrokerKind.Barnabas, 1, 3);
        var warnings = new System.Collections.Concurrent.ConcurrentQueue<string>();
        var client = new ClientCore(BrokersFixture.CreateSettings(brokers.Port(BrokerKind.Barnabas)) with { OnWarning = warnings.Enqueue });
        await using var reader = new Reader(
            Subscribe(new Consumer<string, string>(client, Reader.Member("g-" + topic), new ThrowingListener()), topic)
        );
        Polling.Until(() => reader.Handled.Count == 3);
        await reader.DisposeAsync();
        Assert.Equal(2, warnings.Count(warning => warning.Contains("the listener's own", StringComparison.Ordinal)));
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    [Trait("Category", "Slow")]
    public async Task Two_quick_rebalances_invalidate_buffered_records(BrokerKind kind, bool usesConsumerProtocol)
    {
        const int RecordsPerPartition = 50,
            ReadByOther = 20;
        var topic = CreateTopicWithRecords(kind, 2, RecordsPerPartition);
        var settings = Reader.Member("g-" + topic, usesConsumerProtocol, member =>
            member with
            {
                Assignors = [new CooperativeStickyAssignor()],
            }
        );
        var processing = new TaskCompletionSource<TopicPartition>(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var slow = new Reader(Subscribe(kind, settings, topic), async record =>
        {
            if (processing.TrySetResult(record.Partition))
            {
                await release.Task;
            }
        });

        // The slow consumer has buffered both partitions, and is processing the first record of one.
        await processing.Task;
        Polling.Until(() => slow.Consumer.BufferedBytes > 0 && slow.Consumer.Assignment.Count == 2);
        List<string> quick;
        await using (var other = Subscribe(kind, settings, topic))
        {
            quick = await Reader.Take(other, ReadByOther);
            await other.CommitAsync();
        }

        Polling.Until(() => slow.Consumer.Assignment.Count == 2);
        release.SetResult();
        Polling.Until(() => slow.Handled.Count >= (2 * RecordsPerPartition) - ReadByOther);
        Assert.Equal(2 * RecordsPerPartition, quick.Concat(slow.Handled).Distinct().Count());
        Assert.Equal(2 * RecordsPerPartition, quick.Count + slow.Handled.Count);
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    [Trait("Category", "Slow")]
    public async Task Exceeding_the_poll_interval_loses_the_partitions_until_the_next_read(BrokerKind kind, bool usesConsumerProtocol)
    {
        var topic = CreateTopicWithRecords(kind, 1, 10);
        var settings = Reader.Member("g-" + topic, usesConsumerProtocol);
        var processing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var warnings = new System.Collections.Concurrent.ConcurrentQueue<string>();
        var client = new ClientCore(BrokersFixture.CreateSettings(brokers.Port(kind)) with { OnWarning = warnings.Enqueue });
        await using var slow = new Reader(
            Subscribe(new Consumer<string, string>(client, settings with { MaxPollIntervalMs = 500 }), topic),
            async record =>
            {
                if (record.Value == "0:3")
                {
                    processing.TrySetResult();
                    await release.Task;
                }
            }
        );
        await processing.Task;
        await using (var other = Subscribe(kind, settings, topic))
        {
            // The record in progress is also delivered to the other member, because it was never marked as processed.
            Assert.Equal(["0:3", "0:4"], await Reader.Take(other, 2));
            Assert.Contains(warnings, warning =>
                warning.Contains($"{topic}-0 at offset 3: a record has been in progress", StringComparison.Ordinal)
            );
            await other.CommitAsync();
        }

        release.SetResult();

        // On a slow host, another record can exceed the poll interval too.
        Polling.Until(() => slow.Handled.Contains("0:9"));
        Assert.Equal(["0:0", "0:1", "0:2", "0:3", "0:5", "0:6", "0:7", "0:8", "0:9"], slow.Handled.Distinct());
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    public async Task Duplicate_instance_id_fails_one_of_the_members(BrokerKind kind, bool usesConsumerProtocol)
    {
        var topic = CreateTopicWithRecords(kind, 1, 1);
        var settings = Reader.Member("g-" + topic, usesConsumerProtocol, member => member with { InstanceId = "the-one" });
        await using var first = new Reader(Subscribe(kind, settings, topic));
        Polling.Until(() => first.Handled.Count == 1);
        await using var second = new Reader(Subscribe(kind, settings, topic));

        // The classic protocol treats the new member as a restart and fences the old one. The consumer protocol rejects the new one.
        var error = await Assert.ThrowsAsync<BarnabasException>(() => usesConsumerProtocol ? second.Loop : first.Loop);
        Assert.Equal(usesConsumerProtocol ? ErrorCode.UnreleasedInstanceId : ErrorCode.FencedInstanceId, error.Error);
        Assert.Contains("the-one", error.Message);
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    public async Task Pattern_matches_whole_topic_names(BrokerKind kind, bool usesConsumerProtocol)
    {
        var topic = CreateTopicWithRecords(kind, 1, 1);
        var longer = topic + "-and-more";
        BrokersFixture.CreateTopic(brokers.Port(kind), longer);
        WrittenRecords.Write(brokers.Port(kind), longer, 0, "more");
        var consumer = new Consumer<string, string>(brokers.Connect(kind), Reader.Member("g-" + topic, usesConsumerProtocol));
        consumer.SubscribePattern(topic[..^1] + "[" + topic[^1] + "]");
        await using var reader = new Reader(consumer);
        Polling.Until(() => reader.Handled.Count == 1);
        Assert.Equal([topic], consumer.Assignment.Select(at => at.Topic));
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    public async Task New_subscription_replaces_the_previous_one(BrokerKind kind, bool usesConsumerProtocol)
    {
        var (first, other) = (CreateTopicWithRecords(kind, 1, 1), CreateTopicWithRecords(kind, 1, 1));
        await using var reader = new Reader(Subscribe(kind, Reader.Member("g-" + first, usesConsumerProtocol), first));
        Polling.Until(() => reader.Consumer.Assignment.Select(at => at.Topic).SequenceEqual([first]));
        reader.Consumer.SubscribePattern(other);
        Polling.Until(() => reader.Consumer.Assignment.Select(at => at.Topic).SequenceEqual([other]));
        reader.Consumer.Subscribe(first);
        Polling.Until(() => reader.Consumer.Assignment.Select(at => at.Topic).SequenceEqual([first]));

        // The response for the pattern arrives after the subscription by name.
        reader.Consumer.SubscribePattern(other);
        reader.Consumer.Subscribe(first);
        WrittenRecords.Write(brokers.Port(kind), first, 0, "more");
        Polling.Until(() => reader.Handled.Contains("more"));

        // A coordinator that saw the pattern revokes the partition before it assigns it again.
        Polling.Until(() => reader.Consumer.Assignment.Select(at => at.Topic).SequenceEqual([first]));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Time_spent_waiting_for_records_does_not_count_against_the_poll_interval()
    {
        var topic = CreateTopicWithRecords(BrokerKind.Barnabas, 1, 0);
        var warnings = new System.Collections.Concurrent.ConcurrentQueue<string>();
        await using var consumer = Consumers.Create(brokers.Port(BrokerKind.Barnabas), "g-" + topic, options =>
            (options.PollIntervalMsMax, options.Notice) = (500, warnings.Enqueue)
        );
        consumer.Subscribe(topic);
        using var cancellation = new CancellationTokenSource();
        await using var records = consumer.ReadAsync(cancellation.Token).GetAsyncEnumerator();
        var next = records.MoveNextAsync().AsTask();

        // The consumer waits on an idle topic for three poll intervals.
        await Task.Delay(1500);
        var waitEndMs = Environment.TickCount64;
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);

        Polling.Until(() => warnings.Any(warning => warning.Contains("max.poll.interval.ms", StringComparison.Ordinal)));
        var reported = warnings.Select(warning => Regex.Match(warning, @"(\d+) ms")).First(match => match.Success);
        Assert.InRange(long.Parse(reported.Groups[1].Value, CultureInfo.InvariantCulture), 0, Environment.TickCount64 - waitEndMs);
    }

    [Theory, OnBarnabas(false), OnBarnabas(true)]
    [Trait("Category", "Slow")]
    public async Task Pause_lasts_while_the_partition_stays_assigned(BrokerKind kind, bool usesConsumerProtocol)
    {
        var topic = CreateTopicWithRecords(kind, 4, 0);
        var settings = Reader.Member("g-" + topic, usesConsumerProtocol, member =>
            member with
            {
                Assignors = [new CooperativeStickyAssignor()],
            }
        );
        await using var first = new Reader(Subscribe(kind, settings, topic));
        Polling.Until(() => first.Consumer.Assignment.Count == 4);
        foreach (var at in first.Consumer.Assignment)
        {
            first.Consumer.Pause(at);
        }

        await using var second = new Reader(Subscribe(kind, settings, topic));
        Polling.Until(() => first.Consumer.Assignment.Count == 2 && second.Consumer.Assignment.Count == 2);
        for (var partition = 0; partition < 4; partition++)
        {
            WrittenRecords.Write(brokers.Port(kind), topic, partition, $"{partition}");
        }

        // The second member reads its new partitions. The first reads only those that it resumes.
        Polling.Until(() => second.Handled.Count == 2);
        var stayed = first.Consumer.Assignment.ToArray();
        first.Consumer.Resume(stayed[0]);
        Polling.Until(() => first.Handled.Count == 1);
        first.Consumer.Resume(stayed[1]);
        Polling.Until(() => first.Handled.Count == 2);
        Assert.Equal(stayed.Select(at => $"{at.Partition}"), first.Handled);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Invalid_pattern_is_rejected(BrokerKind kind)
    {
        await using var classic = new Consumer<string, string>(brokers.Connect(kind), Reader.Member("g"));
        Assert.ThrowsAny<ArgumentException>(() => classic.SubscribePattern("["));
        await using var consumer = new Consumer<string, string>(
            brokers.Connect(kind),
            Reader.Member("g-" + kind, usesConsumerProtocol: true)
        );
        consumer.SubscribePattern("[");
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Reader.Take(consumer, 1));
        Assert.Equal(ErrorCode.InvalidRegularExpression, error.Error);
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    public async Task Topic_created_after_the_subscription_is_read(BrokerKind kind, bool usesConsumerProtocol)
    {
        var topic = brokers.NewTopic(kind) + "-later";
        await using var reader = new Reader(Subscribe(kind, Reader.Member("g-" + topic, usesConsumerProtocol), topic));
        using (var client = new WireClient(brokers.Port(kind)))
        {
            Polling.Until(() =>
                client
                    .Call<ListGroupsResponse>(new ListGroupsRequest(), 5)
                    .Groups.Any(group => group.GroupId == "g-" + topic && group.GroupState == "Stable")
            );
        }

        BrokersFixture.CreateTopic(brokers.Port(kind), topic);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "a");
        Polling.Until(() => reader.Handled.Count == 1);
    }

    private string CreateTopicWithRecords(BrokerKind kind, int partitions, int count)
    {
        var topic = brokers.NewTopic(kind, partitions);
        for (var partition = 0; partition < partitions && count > 0; partition++)
        {
            WrittenRecords.Write(brokers.Port(kind), topic, partition, Enumerable.Range(0, count).Select(n => $"{partition}:{n}"));
        }

        return topic;
    }

    private Consumer<string, string> Subscribe(BrokerKind kind, ConsumerSettings settings, string topic) =>
        Subscribe(new Consumer<string, string>(brokers.Connect(kind), settings), topic);

    private static Consumer<string, string> Subscribe(Consumer<string, string> consumer, string topic)
    {
        consumer.Subscribe(topic);
        return consumer;
    }

    private sealed class ThrowingListener : IRebalanceListener
    {
        private int _assignments;

        public ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions) =>
            _assignments++ == 0 ? throw new InvalidOperationException("the listener's own") : default;

        public ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions) =>
            throw new InvalidOperationException("the listener's own");
    }
}
