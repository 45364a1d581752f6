using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client.Consuming.Sharing;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Sharing;

[Collection(QueueCollection.Name)]
public sealed class ShareConsumerTests(QueueBrokers brokers)
{
    [Theory, OnBarnabas, OnKafka44]
    [Trait("Category", "Slow")]
    public async Task Explicit_acknowledgements_accept_release_reject_and_renew(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind, "accept", "release", "reject", "none");
        await using (var consumer = queue.Subscribe(options => options.Set("share.acknowledgement.mode", "explicit")))
        {
            var records = await queue.TakeAsync(consumer, 4);
            Assert.Equal(["accept#1", "release#1", "reject#1", "none#1"], records.Select(WorkQueue.Format));
            Assert.Equal(TimeSpan.FromMinutes(10), consumer.LockDuration);
            consumer.Acknowledge(records[0], AcknowledgeType.Renew);
            consumer.Acknowledge(records[2], AcknowledgeType.Reject);
            consumer.Acknowledge(records[1], AcknowledgeType.Release);
            consumer.Acknowledge(records[0]);
            Assert.Equal([new(queue.Partition, null)], await consumer.CommitAsync());
            Assert.Empty(await consumer.CommitAsync());
            Assert.Throws<InvalidOperationException>(() => consumer.Acknowledge(records[1]));
            Assert.Throws<InvalidOperationException>(() => consumer.Acknowledge(records[1], AcknowledgeType.Renew));
            Assert.Throws<ArgumentOutOfRangeException>(() => consumer.Acknowledge(records[3], 0));
            Assert.Throws<ArgumentException>(() => consumer.Acknowledge(new(queue.Partition, 3, "", "none")));
            await using var other = queue.Subscribe();
            Assert.Throws<ArgumentException>(() => other.Acknowledge(records[3]));
        }

        Assert.Equal(["release#2", "none#2"], await queue.DrainAsync());
        Assert.Empty(queue.Failures);
    }

    [Theory, InlineData("break"), InlineData("throw"), InlineData("cancel"), InlineData("commit")]
    public async Task Loop_that_ends_early_releases_its_record_and_accepts_the_earlier_ones(string end)
    {
        await using var queue = await brokers.CreateAsync("a", "b");
        await using var consumer = queue.Subscribe();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(queue.Limit);
        var error = await Record.ExceptionAsync(async () =>
        {
            await foreach (var record in consumer.ReadAsync(stop.Token))
            {
                if (record.Value == "a")
                {
                    continue;
                }

                await (
                    end switch
                    {
                        "cancel" => stop.CancelAsync(),
                        "commit" => consumer.CommitAsync(),
                        _ => Task.CompletedTask,
                    }
                );
                if (end != "cancel")
                {
                    _ = end == "throw" ? throw new FormatException() : 0;
                    break;
                }
            }
        });

        Assert.Equal(end is "throw" or "cancel", error is FormatException or OperationCanceledException);
        await consumer.CommitAsync();
        Assert.Equal(["b#2"], await queue.DrainAsync());
    }

    [Fact]
    public async Task Batch_is_accepted_by_the_next_request_except_for_records_with_another_acknowledgement()
    {
        await using var queue = await brokers.CreateAsync("a", "b", "c", "d", "e");
        await using (var consumer = queue.Subscribe())
        {
            await foreach (var batch in consumer.ReadBatchesAsync(3, queue.Limit))
            {
                if (batch[0].Value != "a")
                {
                    break;
                }

                Assert.Equal(["a#1", "b#1", "c#1"], batch.Select(WorkQueue.Format));
                consumer.Acknowledge(batch[1], AcknowledgeType.Release);
            }
        }

        Assert.Equal(["b", "d", "e"], (await queue.DrainAsync()).Select(text => text[..1]));
    }

    [Theory, OnBarnabas, OnKafka44]
    [Trait("Category", "Slow")]
    public async Task Record_limit_locks_only_the_requested_records_and_batch_mode_locks_the_batch(BrokerKind kind)
    {
        foreach (var (mode, rest) in new[] { ("record_limit", 1), ("batch_optimized", 2) })
        {
            await using var queue = await brokers.CreateAsync(kind, "a", "b", "c");
            await using var consumer = queue.Subscribe(options => options.Set("share.acquire.mode", mode));
            await foreach (var record in consumer.ReadAsync(queue.Limit))
            {
                consumer.Acknowledge(record);
                break;
            }

            // The consumer is still open, and releases the records that no loop reads.
            Assert.Equal([$"b#{rest}", $"c#{rest}"], await queue.DrainAsync());
        }
    }

    [Fact]
    public void Fetch_size_follows_the_speed_of_the_loop()
    {
        var pacer = new FetchPacer();
        (int Count, long Ms, int Limit)[] steps = [(0, 0, 1), (1, 0, 4), (4, 1, 16), (1, 0, 16), (16, 2000, 8), (8, 60_000, 1)];
        Assert.All(steps, step =>
        {
            pacer.OnProcessed(step.Count, step.Ms);
            Assert.Equal(step.Limit, pacer.Limit);
        });
    }

    [Theory, OnBarnabas, OnKafka44]
    [Trait("Category", "Slow")]
    public async Task Transaction_markers_are_acknowledged_as_gaps_and_records_keep_their_content(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind);
        await using var producer = new Producer<string, string>(
            ProducerOptions.FromProperties([
                new("bootstrap.servers", $"127.0.0.1:{queue.Port}"),
                new("transactional.id", queue.Name),
                new("compression.type", "zstd"),
            ])
        );
        foreach (var value in WorkQueue.Numbers(3))
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(
                new ProduceRecord<string, string>(queue.Name, $"key {value}", value) { Headers = [new("number", [(byte)value[0]])] }
            );
            await transaction.CommitAsync();
        }

        await using var consumer = queue.Subscribe();
        var records = await queue.TakeAsync(consumer, 3);

        Assert.Equal(
            [(0, "key 0", '0'), (2, "key 1", '1'), (4, "key 2", '2')],
            records.Select(record => ((int)record.Offset, record.Key, (char)record.Headers.ToArray()[0].Value![0]))
        );
        Assert.All(records, record => Assert.True(record.TimestampMs > 0));
        Assert.Empty(await queue.DrainAsync());
    }

    [Fact]
    public async Task Unreadable_record_is_released_until_the_delivery_limit_and_does_not_block_the_others()
    {
        await using var queue = await brokers.CreateAsync("four", "bad", "also");
        await using var consumer = new ShareConsumer<string, int>(queue.CreateOptions());
        consumer.Subscribe(queue.Name);
        var reading = consumer.ReadAsync(queue.Limit).Select(record => record.Offset).ToListAsync();

        await queue.WaitUntilDrainedAsync();
        await consumer.DisposeAsync();

        Assert.Equal([0, 2], (await reading).Order());
        Assert.Equal(5, queue.Warnings.Count(text => text.Contains("at offset 1: The Int32 cannot be", StringComparison.Ordinal)));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Application_decides_about_an_unreadable_record(bool throws)
    {
        await using var queue = await brokers.CreateAsync("bad", "four");
        var options = queue.CreateOptions(options =>
            options.OnUnreadableRecord = error => throws || error.Value is not [(byte)'b', _, _] ? throw error : AcknowledgeType.Reject
        );
        await using (var consumer = new ShareConsumer<string, int>(options))
        {
            consumer.Subscribe(queue.Name);
            var error = await Record.ExceptionAsync(async () => await consumer.ReadAsync(1, queue.Limit).ToListAsync());
            Assert.Equal(throws, error is RecordException { Offset: 0 });
        }

        Assert.Equal(throws ? ["bad#2", "four#1"] : [], await queue.DrainAsync());
    }

    [Fact]
    public async Task Disposal_waits_for_the_record_in_progress_accepts_it_and_releases_the_rest()
    {
        await using var queue = await brokers.CreateAsync("a", "b");
        var consumer = queue.Subscribe(options => options.AcquireMode = ShareAcquireMode.BatchOptimized);
        var disposed = Task.CompletedTask;
        await foreach (var record in consumer.ReadAsync(queue.Limit))
        {
            Assert.Equal("a", record.Value);
            disposed = consumer.DisposeAsync().AsTask();
            Polling.Until(() => queue.Admin.Groups.DescribeAsync(queue.Name).Result.Members.Count == 0);
        }

        await disposed.WaitAsync(queue.Limit);
        Assert.Equal(["b#2"], await queue.DrainAsync());
        Assert.Throws<ObjectDisposedException>(() => consumer.Subscribe("other"));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => consumer.CommitAsync());
    }

    [Theory, OnBarnabas, OnKafka44]
    [Trait("Category", "Slow")]
    public async Task Concurrent_handlers_of_two_consumers_accept_each_record_once(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind, [.. WorkQueue.Numbers(200), "flaky", "poison"]);
        var handled = new ConcurrentQueue<string>();
        await using ShareConsumer<string, string> first = queue.Subscribe(),
            second = queue.Subscribe();
        Task[] loops = [first.HandleAsync(HandleAsync, 8, queue.Limit), second.HandleAsync(HandleAsync, 8, queue.Limit)];

        await queue.WaitUntilDrainedAsync();
        await Task.WhenAll([first.DisposeAsync().AsTask(), second.DisposeAsync().AsTask(), .. loops]);

        string[] expected = [.. WorkQueue.Numbers(200).Select(value => $"{value}#1"), "flaky#1", "flaky#2", "poison#1"];
        Assert.Equal(expected.Order(), handled.Order());
        queue.Warnings.WaitFor("at offset 200 failed in delivery 1, and is released: IOException: try again");
        queue.Warnings.WaitFor("at offset 201 failed in delivery 1, and is rejected");

        ValueTask HandleAsync(ConsumeRecord<string, string> record, CancellationToken cancellationToken)
        {
            handled.Enqueue(WorkQueue.Format(record));
            return record switch
            {
                { Value: "flaky", DeliveryCount: 1 } => throw new IOException("try again"),
                { Value: "poison" } => throw new RejectRecordException("never"),
                _ => default,
            };
        }
    }

    [Fact]
    public async Task Busy_handlers_lock_no_further_records_and_a_canceled_handler_does_not_accept()
    {
        await using var queue = await brokers.CreateAsync("a", "b", "c", "d");
        using var stop = new CancellationTokenSource();
        var started = 0;
        await using (var consumer = queue.Subscribe())
        {
            var handling = consumer.HandleAsync(
                async (_, token) =>
                {
                    Interlocked.Increment(ref started);
                    await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                },
                concurrency: 2,
                stop.Token
            );
            Polling.Until(() => started == 2);
            await using (var other = queue.Subscribe())
            {
                Assert.Equal(["c#1", "d#1"], (await queue.TakeAsync(other, 2)).Select(WorkQueue.Format));
            }

            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
        }

        Assert.Equal(["a#2", "b#2"], await queue.DrainAsync());
    }

    [Fact]
    public async Task Consumer_that_stops_reading_leaves_its_group_and_rejoins_with_a_new_subscription()
    {
        await using WorkQueue queue = await brokers.CreateAsync("a"),
            other = await brokers.CreateAsync("b");
        await queue.Admin.ShareGroups.SetOffsetsAsync(queue.Name, new Dictionary<TopicPartition, long> { [other.Partition] = 0 });
        await using var consumer = queue.Subscribe(options => options.MaxPollIntervalMs = 50);
        await queue.TakeAsync(consumer, 1);
        Polling.Until(() => queue.Admin.Groups.DescribeAsync(queue.Name).Result.Members.Count == 0);

        consumer.Subscribe(other.Name);
        queue.Write("unsubscribed");

        Assert.Equal("b", Assert.Single(await queue.TakeAsync(consumer, 1)).Value);
    }

    [Theory, OnBarnabas, OnKafka44]
    [Trait("Category", "Slow")]
    public async Task Group_of_another_type_is_reported(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind, "a");
        await queue.Admin.Groups.SetOffsetsAsync(
            $"{queue.Name}-classic",
            new Dictionary<TopicPartition, Client.Administering.GroupOffset> { [queue.Partition] = new(0) }
        );
        await using var consumer = queue.Subscribe(options => options.GroupId += "-classic");

        var error = await Assert.ThrowsAsync<BarnabasException>(() => queue.TakeAsync(consumer, 1));

        Assert.Equal(ErrorCode.GroupIdNotFound, error.Error);
        Assert.Contains("A group of another type has this ID", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Misuse_and_group_settings_are_explained()
    {
        await using var queue = await brokers.CreateAsync("a");
        Assert.Throws<ArgumentException>(() => queue.Subscribe(options => options.GroupId = ""));
        Assert.Throws<ArgumentException>(() => queue.Subscribe(options => options.Set("enable.auto.commit", "false")));
        Assert.Throws<ArgumentException>(() => queue.Subscribe(options => options.Set("share.acknowledgment.mode", "explicit")));
        var withReset = queue.CreateOptions(options => options.Set("auto.offset.reset", "earliest"));
        await using var consumer = new ShareConsumer<string, string>(withReset);
        queue.Warnings.WaitFor("set the group's configuration share.auto.offset.reset instead");
        await Assert.ThrowsAsync<InvalidOperationException>(() => queue.TakeAsync(consumer, 1));
        consumer.Subscribe(queue.Name);
        await foreach (var _ in consumer.ReadAsync(1, queue.Limit))
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => queue.TakeAsync(consumer, 1));
        }
    }
}
