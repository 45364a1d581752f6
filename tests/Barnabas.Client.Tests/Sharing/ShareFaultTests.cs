using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Sharing;

[Collection(QueueCollection.Name)]
public sealed class ShareFaultTests(QueueBrokers brokers)
{
    [Theory, InlineData(ErrorCode.NetworkException), InlineData(ErrorCode.ShareSessionNotFound)]
    [InlineData(ErrorCode.InvalidShareSessionEpoch)]
    public async Task Lost_session_fails_its_acknowledgements_and_its_records_are_delivered_again(ErrorCode error)
    {
        await using var queue = await brokers.CreateAsync("a", "b");
        using var proxy = new ProtocolProxy(queue.Port);
        await using var consumer = queue.Subscribe(proxy);
        var records = await queue.TakeAsync(consumer, 2);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.ShareAcknowledge)
            {
                exchange.Respond(new ShareAcknowledgeResponse { ErrorCode = error });
                exchange.ClosesConnection = error == ErrorCode.NetworkException;
            }
        };

        foreach (var record in records)
        {
            consumer.Acknowledge(record);
            Assert.Equal(error, (await consumer.CommitAsync())[queue.Partition]?.Error);
        }

        Assert.Equal(
            [(0, AcknowledgeType.Accept), (1, AcknowledgeType.Accept)],
            queue.Failures.Select(each => (each.Offsets.Single(), each.Type))
        );
        proxy.Intercept = null;
        Assert.Equal(["a", "b"], (await queue.TakeAsync(consumer, 2)).Select(record => record.Value).Order());
    }

    [Theory, OnBarnabas, OnKafka44]
    public async Task Records_are_delivered_again_although_the_broker_has_not_noticed_the_lost_connection(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind, "a", "b");
        using var isFinished = new ManualResetEventSlim();
        using var proxy = new ProtocolProxy(queue.Port);
        await using var consumer = queue.Subscribe(proxy, options => options.RequestTimeoutMs = 2000);
        var records = await queue.TakeAsync(consumer, 2);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.ShareAcknowledge)
            {
                // While this thread waits, its connection to the broker stays open.
                (proxy.Intercept, exchange.ClosesConnection) = (null, true);
                isFinished.Wait(Polling.Limit);
            }
        };

        consumer.Acknowledge(records[0]);
        Assert.NotNull((await consumer.CommitAsync())[queue.Partition]);

        Assert.Equal(["a#2", "b#2"], (await queue.TakeAsync(consumer, 2)).Select(WorkQueue.Format).Order());
        isFinished.Set();
    }

    [Fact]
    public async Task Commit_has_a_result_for_each_partition()
    {
        await using var queue = await WorkQueue.CreateAsync(brokers.GetPort(BrokerKind.Barnabas), ["a"], partitions: 2);
        WrittenRecords.Write(queue.Port, queue.Name, 1, "b");
        using var proxy = new ProtocolProxy(queue.Port);
        await using var consumer = queue.Subscribe(proxy, options => options.OnAcknowledgementFailed = _ => throw new FormatException());
        var records = await queue.TakeAsync(consumer, 2);
        proxy.Intercept = exchange =>
            Edit<ShareAcknowledgeResponse>(exchange, ApiKey.ShareAcknowledge, response =>
                response.Responses.ForEach(topic =>
                    topic.Partitions.ForEach(each =>
                        each.ErrorCode = each.PartitionIndex == 1 ? ErrorCode.InvalidRecordState : each.ErrorCode
                    )
                )
            );

        records.ForEach(record => consumer.Acknowledge(record));
        var results = await consumer.CommitAsync();

        Assert.Equal([null, ErrorCode.InvalidRecordState], results.OrderBy(each => each.Key).Select(each => each.Value?.Error));
        queue.Warnings.WaitFor($"Cannot accept {queue.Name}-1 at offset 0, which may be delivered again");
    }

    [Theory, InlineData("corrupt"), InlineData("truncated")]
    public async Task Records_of_a_damaged_response_are_released_and_never_reported_as_gaps(string damage)
    {
        await using var queue = await brokers.CreateAsync("a");
        queue.Write("b");
        using var proxy = new ProtocolProxy(queue.Port);
        var damaged = 0;
        proxy.Intercept = exchange => Edit<ShareFetchResponse>(exchange, ApiKey.ShareFetch, response =>
            {
                if (
                    response.Responses is [{ Partitions: [{ AcquiredRecords.Count: > 0 } data] }]
                    && Interlocked.Increment(ref damaged) == 1
                )
                {
                    data.Records![(data.Records.Length / 2) - 2] ^= (byte)(damage == "corrupt" ? 1 : 0);
                    data.Records = damage == "corrupt" ? data.Records : data.Records[..^1];
                }
            });
        await using var consumer = queue.Subscribe(proxy);

        var batches = await consumer.ReadBatchesAsync(2, queue.Limit).Take(2).ToListAsync();

        Assert.Equal(damage == "corrupt" ? ["b#1", "a#2"] : ["a#1", "b#2"], batches.SelectMany(batch => batch).Select(WorkQueue.Format));
    }

    [Theory, OnBarnabas, OnKafka44]
    [Trait("Category", "Slow")]
    public async Task Lock_of_a_long_handler_is_renewed(BrokerKind kind)
    {
        await using var queue = await brokers.CreateAsync(kind, "a");
        using var proxy = new ProtocolProxy(queue.Port);
        var renewals = 0;
        proxy.Intercept = exchange =>
        {
            ShortenLocks(exchange, 450);
            if (exchange.Api == ApiKey.ShareAcknowledge && exchange.GetRequest<ShareAcknowledgeRequest>().IsRenewAck)
            {
                Assert.Equal(ErrorCode.None, exchange.GetResponse<ShareAcknowledgeResponse>().Responses[0].Partitions[0].ErrorCode);
                Interlocked.Increment(ref renewals);
            }
        };
        await using var consumer = queue.Subscribe(proxy);
        var outlasted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // Four renewals outlast the first lock. A stalled host can lose a lock all the same, so new records repeat the experiment.
        _ = consumer.HandleAsync(
            async (_, token) =>
            {
                var before = renewals;
                await Polling.Until(() => renewals >= before + 4, () => Task.Delay(5, token));
                outlasted.TrySetResult();
            },
            concurrency: 1
        );

        await Polling.Until(
            () => outlasted.Task.IsCompleted,
            async () =>
            {
                await Task.WhenAny(outlasted.Task, Task.Delay(3000));
                queue.Write("again");
            }
        );
    }

    [Theory, InlineData("disabled"), InlineData("stuck")]
    public async Task Handler_is_canceled_when_its_lock_expires_and_the_record_is_not_accepted(string reason)
    {
        await using var queue = await brokers.CreateAsync("a");
        using var proxy = new ProtocolProxy(queue.Port);
        proxy.Intercept = exchange => ShortenLocks(exchange, 150);
        await using (
            var consumer = queue.Subscribe(proxy, options =>
                (options.EnableAutoRenew, options.MaxPollIntervalMs) = reason == "stuck" ? (true, 100) : (false, 300_000)
            )
        )
        {
            var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _ = consumer.HandleAsync(
                async (_, token) =>
                {
                    started.TrySetResult();
                    await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                },
                concurrency: 1
            );

            // After a stall, the lock can expire before the handler starts. Another record then repeats the experiment.
            await Polling.Until(
                () => started.Task.IsCompleted,
                async () =>
                {
                    await Task.WhenAny(started.Task, Task.Delay(3000));
                    queue.Write("again");
                }
            );
            Polling.Until(() => !queue.Failures.IsEmpty);
        }

        Assert.Contains("the acquisition lock has expired", queue.Failures.First().Error.Message, StringComparison.Ordinal);
        Assert.Contains("a#2", await queue.DrainAsync());
    }

    [Fact]
    public async Task Broker_without_renewals_fails_them_and_keeps_the_session()
    {
        await using var queue = await brokers.CreateAsync("a");
        using var proxy = new ProtocolProxy(queue.Port);
        proxy.Intercept = exchange =>
            Edit<ApiVersionsResponse>(exchange, ApiKey.ApiVersions, response =>
                response
                    .ApiKeys.FindAll(api => (ApiKey)api.ApiKey is ApiKey.ShareFetch or ApiKey.ShareAcknowledge)
                    .ForEach(api => api.MaxVersion = 1)
            );
        await using var consumer = queue.Subscribe(proxy);
        var record = (await queue.TakeAsync(consumer, 1))[0];

        consumer.Acknowledge(record, AcknowledgeType.Renew);
        Assert.Equal(ErrorCode.UnsupportedVersion, (await consumer.CommitAsync())[queue.Partition]?.Error);
        consumer.Acknowledge(record);

        Assert.Null((await consumer.CommitAsync())[queue.Partition]);
    }

    [Fact]
    public async Task Connection_is_replaced_only_after_its_records_are_acknowledged()
    {
        await using var queue = await brokers.CreateAsync("a", "b");
        await using var consumer = queue.Subscribe(options => options.AcknowledgementMode = ShareAcknowledgementMode.Explicit);
        var record = (await queue.TakeAsync(consumer, 1))[0];

        // This retires the connections, as the end of a SASL session does.
        await consumer.Client.CallAsync(() =>
        {
            consumer.Client.Endpoints.Rebootstrap();
            return true;
        });
        var next = queue.TakeAsync(consumer, 1);
        consumer.Acknowledge(record);

        Assert.Null((await consumer.CommitAsync())[queue.Partition]);
        Assert.Equal(["b#1"], (await next).Select(WorkQueue.Format));
    }

    [Theory, InlineData(ErrorCode.FencedMemberEpoch), InlineData(ErrorCode.UnknownMemberId), InlineData(ErrorCode.NotCoordinator)]
    public async Task Member_rejoins_or_retries_after_a_heartbeat_error(ErrorCode error)
    {
        await using var queue = await brokers.CreateAsync("a");
        using var proxy = new ProtocolProxy(queue.Port);
        var heartbeats = 0;
        proxy.Intercept = exchange =>
        {
            if (
                exchange.Api == ApiKey.ShareGroupHeartbeat
                && exchange.GetRequest<ShareGroupHeartbeatRequest>().MemberEpoch > 0
                && Interlocked.Increment(ref heartbeats) == 1
            )
            {
                exchange.Respond(new ShareGroupHeartbeatResponse { ErrorCode = error });
            }
        };
        await using var consumer = queue.Subscribe(proxy);
        var reading = queue.TakeAsync(consumer, 2);

        Polling.Until(() => heartbeats > 1);
        queue.Write("b");

        Assert.Equal(["a#1", "b#1"], (await reading).Select(WorkQueue.Format));
    }

    [Fact]
    public async Task Denied_fetch_ends_the_loop_and_the_next_loop_tries_again()
    {
        await using var queue = await brokers.CreateAsync("a");
        using var proxy = new ProtocolProxy(queue.Port) { Intercept = DenyFetches };
        await using var consumer = queue.Subscribe(proxy);

        var error = await Assert.ThrowsAsync<BarnabasException>(() => queue.TakeAsync(consumer, 1));
        proxy.Intercept = null;

        Assert.EndsWith("GROUP_AUTHORIZATION_FAILED. Grant this principal READ on the group", error.Message, StringComparison.Ordinal);
        Assert.Equal("a", (await queue.TakeAsync(consumer, 1))[0].Value);
    }

    [Fact]
    public async Task Disposal_reports_the_acknowledgements_that_a_hung_broker_does_not_confirm()
    {
        await using var queue = await brokers.CreateAsync("a");
        using var resume = new ManualResetEventSlim();
        using var proxy = new ProtocolProxy(queue.Port);
        var consumer = queue.Subscribe(proxy, options => options.DisposeTimeoutMs = 100);
        var record = (await queue.TakeAsync(consumer, 1))[0];
        proxy.Intercept = exchange => exchange.ClosesConnection = resume.Wait(Polling.Limit);

        consumer.Acknowledge(record);
        await consumer.DisposeAsync().AsTask().WaitAsync(queue.Limit);
        resume.Set();

        Assert.Equal([0], Assert.Single(queue.Failures).Offsets);
    }

    [Theory, InlineData(ShareAcquireMode.RecordLimit), InlineData(ShareAcquireMode.BatchOptimized)]
    [Trait("Category", "Slow")]
    public async Task Every_record_is_processed_through_leader_changes_and_restarts(ShareAcquireMode mode)
    {
        const int perRound = 90;
        await using var cluster = await EmbeddedCluster.StartAsync(
            3,
            new EmbeddedClusterOptions
            {
                Config = new Dictionary<string, string>(QueueBrokers.Settings)
                {
                    ["group.share.delivery.count.limit"] = "10",
                    ["offsets.topic.num.partitions"] = "2",
                },
            }
        );
        await using var queue = await WorkQueue.CreateAsync(cluster.GetPort(1), [], partitions: 3, replicas: 3);
        await using var producer = new Producer<string?, string>(new ProducerOptions { BootstrapServers = cluster.BootstrapServers });
        await using var consumer = queue.Subscribe(options =>
            (options.BootstrapServers, options.AcquireMode) = (cluster.BootstrapServers, mode)
        );
        var handled = new ConcurrentDictionary<string, bool>();
        var handling = consumer.HandleAsync(
            async (record, token) =>
            {
                await Task.Delay(2, token);
                handled[record.Value] = true;
            },
            concurrency: 4
        );
        Func<Task>[] faults =
        [
            () => Leaders.TryMoveAsync(queue.Admin, queue.Partition),
            () => cluster.StopAsync(2),
            () => cluster.RestartAsync(2),
        ];

        var sent = 0;
        foreach (var fault in faults)
        {
            var before = sent;
            await Task.WhenAll(
                Enumerable.Range(before, perRound).Select(number => producer.SendAsync(queue.Name, $"{number}", $"{number}").AsTask())
            );
            Polling.Until(() => handled.Count > before);
            await fault();
            sent += perRound;
        }

        await queue.WaitUntilDrainedAsync();
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal(WorkQueue.Numbers(sent).Order(), handled.Keys.Order());
    }

    internal static void DenyFetches(ProxyExchange exchange)
    {
        if (exchange.Api == ApiKey.ShareFetch)
        {
            exchange.Respond(new ShareFetchResponse { ErrorCode = ErrorCode.GroupAuthorizationFailed });
        }
    }

    /// <summary>Makes the client believe in a short lock. The broker's own lock stays long.</summary>
    private static void ShortenLocks(ProxyExchange exchange, int lockMs)
    {
        Edit<ShareFetchResponse>(exchange, ApiKey.ShareFetch, response => response.AcquisitionLockTimeoutMs = lockMs);
        Edit<ShareAcknowledgeResponse>(exchange, ApiKey.ShareAcknowledge, response => response.AcquisitionLockTimeoutMs = lockMs);
    }

    private static void Edit<T>(ProxyExchange exchange, ApiKey api, Action<T> edit)
        where T : IMessage<T>
    {
        if (exchange.Api == api)
        {
            exchange.EditResponse(edit);
        }
    }
}
