using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Producing;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Under injected faults, records either arrive once and in order, or their sender gets an error.</summary>
public sealed class FaultTests : IAsyncLifetime
{
    private const string Topic = "orders";

    // The partition that the first member keeps. The sticky assignor moves the other partition.
    private const int RetainedPartition = 0;
    private static readonly ProducerSettings Small = new() { BatchBytes = 1000, LingerMs = 0 };
    private EmbeddedBroker _broker = null!;

    [Fact]
    public async Task Lost_requests_and_responses_cause_no_gaps_or_duplicates()
    {
        const int count = 20_000;
        var random = new Random(7);
        RequestFault[] faults =
        [
            new() { DropsConnection = true },
            new() { LosesResponse = true },
            new() { TruncatesResponseAfterBytes = 7 },
            new() { Error = ErrorCode.NotLeaderOrFollower },
            new() { Error = ErrorCode.RequestTimedOut },
            new() { Error = ErrorCode.NotEnoughReplicas },
            new() { Delay = TimeSpan.FromMilliseconds(5) },
        ];
        var connections = BrokersFixture.CreateSettings(_broker.Port) with
        {
            ReconnectBackoffMs = 1,
            RetryBackoffMs = 1,
            MaxBackoffMs = 10,
        };
        await using (var producer = Producers.To(connections, Small))
        {
            for (var i = 0; i < count; i++)
            {
                if (i % 500 == 0)
                {
                    _broker.Faults.Add(ApiKey.Produce, faults[random.Next(faults.Length)]);
                }

                _ = producer.SendAsync(Topic, null, $"{i}");
            }

            await producer.FlushAsync();
        }

        Assert.Equal(Enumerable.Range(0, count).Select(i => $"{i}"), Values(Topic));
    }

    [Fact]
    public async Task First_batch_of_a_producer_is_not_reordered()
    {
        for (var round = 0; round < 5; round++)
        {
            var topic = $"first-{round}";
            BrokersFixture.CreateTopic(_broker.Port, topic);
            _broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.NotEnoughReplicas });
            await using (var producer = Producers.To(_broker.Port, Small))
            {
                for (var i = 0; i < 500; i++)
                {
                    _ = producer.SendAsync(topic, null, $"{i}");
                }
            }

            Assert.Equal(Enumerable.Range(0, 500).Select(i => $"{i}"), Values(topic));
        }
    }

    [Fact]
    public async Task Records_after_a_permanently_rejected_batch_are_written()
    {
        await using var producer = Producers.To(_broker.Port, Small);
        await producer.SendAsync(Topic, null, "first");
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.InvalidRecord });
        var sent = Enumerable.Range(0, 2000).Select(i => producer.SendAsync(Topic, null, $"{i}").AsTask()).ToArray();
        await Task.WhenAll(sent).ContinueWith(_ => { }, TaskScheduler.Default);
        var failed = sent.Count(task => task.IsFaulted);
        Assert.InRange(failed, 1, 1999);
        Assert.Equal(["first", .. Enumerable.Range(0, 2000).Where(i => !sent[i].IsFaulted).Select(i => $"{i}")], Values(Topic));
        Assert.All(sent.Where(task => task.IsFaulted), task =>
            Assert.Equal(ErrorCode.InvalidRecord, ((BarnabasException)task.Exception!.InnerException!).Error)
        );
    }

    [Fact]
    public async Task Cancelled_send_is_still_written_and_so_is_the_next()
    {
        await using var producer = Producers.To(_broker.Port, Small);
        await producer.SendAsync(Topic, null, "0");
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { LosesResponse = true, Delay = TimeSpan.FromMilliseconds(50) });
        using var cancellation = new CancellationTokenSource();
        var cancelled = producer.SendAsync(Topic, null, "1", cancellation.Token);
        Polling.Until(() => _broker.Faults.Pending == 0);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await cancelled);
        Assert.Equal(2, (await producer.SendAsync(Topic, null, "2")).Offset);
        Assert.Equal(["0", "1", "2"], Values(Topic));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Single_awaited_send_does_not_linger()
    {
        await using var producer = Producers.To(_broker.Port, new ProducerSettings { LingerMs = 1e9 });
        for (var i = 0; i < 1000; i++)
        {
            Assert.Equal(i, (await producer.SendAsync(Topic, null, "x")).Offset);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Producer_writes_to_a_topic_recreated_with_fewer_partitions()
    {
        const string topic = "anew";
        BrokersFixture.CreateTopic(_broker.Port, topic, partitions: 8);
        await using var producer = Producers.To(_broker.Port, new ProducerSettings { DeliveryTimeoutMs = 3000 });
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => producer.SendAsync(topic, $"{i}", "before").AsTask()));
        using (var client = new WireClient(_broker.Port))
        {
            Assert.Equal(
                ErrorCode.None,
                client
                    .Call<DeleteTopicsResponse>(new DeleteTopicsRequest { Topics = [new() { Name = topic }], TimeoutMs = 30_000 }, 6)
                    .Responses![0]
                    .ErrorCode
            );
        }

        BrokersFixture.CreateTopic(_broker.Port, topic, partitions: 1);
        await SendUntilAcknowledged(producer, topic);
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => producer.SendAsync(topic, $"{i}", "after").AsTask()));
        Assert.Equal(50, Values(topic).Count(value => value == "after"));
    }

    [Fact]
    public async Task Callers_that_block_the_thread_pool_get_their_results()
    {
        const int callers = 32,
            perCaller = 50;
        await using var producer = Producers.To(_broker.Port, new ProducerSettings { LingerMs = 1e9 });
        await Task.WhenAll(
            Enumerable
                .Range(0, callers)
                .Select(caller =>
                    Task.Run(() =>
                    {
                        for (var i = 0; i < perCaller; i++)
                        {
                            Assert.True(producer.SendAsync(Topic, null, $"{caller}-{i}").GetAwaiter().GetResult().Offset >= 0);
                        }
                    })
                )
        );
        Assert.Equal(callers * perCaller, Values(Topic).Count);
    }

    [Fact]
    public async Task Unawaited_records_linger_and_share_a_batch()
    {
        await using (var producer = Producers.To(_broker.Port, new ProducerSettings { LingerMs = 1e9 }))
        {
            // Records that wait for the topic's metadata do not linger afterwards.
            await producer.SendAsync(Topic, null, "first");
            for (var i = 0; i < 100; i++)
            {
                _ = producer.SendAsync(Topic, null, "x");
            }
        }

        Assert.Equal(
            [1, .. Enumerable.Repeat(100, 100)],
            TopicReader.ReadAll(_broker.Port, Topic).Select(record => record.Batch.RecordCount)
        );
    }

    [Fact]
    public async Task Disposal_sends_queued_records()
    {
        await using (var producer = Producers.To(_broker.Port))
        {
            for (var i = 0; i < 100; i++)
            {
                _ = producer.SendAsync(Topic, null, $"{i}");
            }
        }

        Assert.Equal(100, Values(Topic).Count);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Close_without_a_broker_times_out_and_reports_the_unsent_count()
    {
        var producer = Producers.To(_broker.Port, new ProducerSettings { DisposeTimeoutMs = 200 });
        await producer.SendAsync(Topic, null, "first");
        await _broker.DisposeAsync();
        var sent = Enumerable.Range(0, 100).Select(i => producer.SendAsync(Topic, null, $"{i}")).ToArray();
        var error = await Assert.ThrowsAsync<BarnabasException>(producer.CloseAsync);
        Assert.StartsWith("100 records were not written", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<BarnabasException>(async () => await sent[0]);
        await producer.DisposeAsync();
        Assert.Throws<ObjectDisposedException>(() =>
        {
            _ = producer.SendAsync(Topic, null, "late");
        });
    }

    [Fact]
    public async Task Failures_of_unawaited_sends_are_reported_by_the_next_flush_only()
    {
        await using var producer = Producers.To(_broker.Port, Small);
        await producer.SendAsync(Topic, null, "first");
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.TopicAuthorizationFailed });
        _ = producer.SendAsync(Topic, null, "lost");
        var error = await Assert.ThrowsAsync<BarnabasException>(() => producer.FlushAsync());
        Assert.StartsWith(
            "1 records that were not awaited were not written; the first failure: orders-0: TOPIC_AUTHORIZATION_FAILED",
            error.Message,
            StringComparison.Ordinal
        );
        await producer.FlushAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Full_buffer_blocks_the_sender_until_max_block_ms()
    {
        using var relay = await RestartBehindRelay();
        var settings = new ProducerSettings
        {
            MemoryBytes = 200_000,
            BatchBytes = 16_000,
            MaxBlockMs = 2000,
            DisposeTimeoutMs = 30_000,
        };
        await using var producer = Producers.To(BrokersFixture.CreateSettings(relay.Port), settings);
        await SendUntilAcknowledged(producer, Topic);
        relay.IsStalled = true;
        var sent = 0;
        var error = Assert.Throws<BarnabasException>((Action)Fill);

        // A timer would need the thread pool, which other tests may block for longer than the sender waits.
        using var cancellation = new CancellationTokenSource();
        var canceller = new Thread(() =>
        {
            Thread.Sleep(10);
            cancellation.Cancel();
        });
        canceller.Start();
        var cancelled = Record.Exception(() =>
        {
            _ = producer.SendAsync(Topic, null, new string('x', 1000), cancellation.Token);
        });
        canceller.Join();
        relay.IsStalled = false;
        Assert.IsAssignableFrom<OperationCanceledException>(cancelled);
        Assert.Contains("no buffer space for a record", error.Message, StringComparison.Ordinal);
        Assert.InRange(sent, 100, 200);
        await producer.FlushAsync();
        Assert.Equal(sent + 1, Values(Topic).Count);

        void Fill()
        {
            for (; ; sent++)
            {
                _ = producer.SendAsync(Topic, null, new string('x', 1000));
            }
        }
    }

    /// <summary>CVE-2026-35554: the buffers of expired batches were reused before their requests had been written.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Batches_that_expire_on_a_slow_socket_never_reach_another_topic()
    {
        const int size = 20_000;
        string[] topics = ["one", "other"];
        Array.ForEach(topics, topic => BrokersFixture.CreateTopic(_broker.Port, topic));
        using var relay = await RestartBehindRelay();
        var settings = new ProducerSettings
        {
            DeliveryTimeoutMs = 1000,
            BatchBytes = 1 << 20,
            RequestBytes = 1,
            MaxInFlight = 50,
            IsIdempotent = false,
        };
        await using (var producer = Producers.To(BrokersFixture.CreateSettings(relay.Port), settings))
        {
            foreach (var topic in topics)
            {
                await SendUntilAcknowledged(producer, topic);
            }

            relay.IsStalled = true;
            var expired = Enumerable.Range(0, 1000).Select(_ => producer.SendAsync("one", "one", new string('1', size)).AsTask()).ToArray();
            await Task.WhenAll(expired).ContinueWith(_ => { }, TaskScheduler.Default);
            Assert.All(expired, task => Assert.True(task.IsFaulted));
            var others = Enumerable
                .Range(0, 1000)
                .Select(_ => producer.SendAsync("other", "other", new string('2', size)).AsTask())
                .ToArray();
            relay.IsStalled = false;
            await Task.WhenAll(others).ContinueWith(_ => { }, TaskScheduler.Default);
        }

        Assert.All(Large("one"), record => Assert.Equal(("one", new string('1', size)), (record.Key, record.Value)));
        Assert.All(Large("other"), record => Assert.Equal(("other", new string('2', size)), (record.Key, record.Value)));
        Assert.NotEmpty(Large("one"));

        IEnumerable<StoredRecord> Large(string topic) => TopicReader.ReadAll(_broker.Port, topic).Where(record => record.Value != topic);
    }

    [Fact]
    public async Task Exception_in_the_warning_callback_does_not_stop_the_producer()
    {
        var options = new ProducerOptions
        {
            BootstrapServers = $"127.0.0.1:1,{_broker.BootstrapServers}",
            OnWarning = _ => throw new InvalidOperationException(),
        };
        await using var producer = new Producer<string?, string?>(options);
        _broker.Faults.Add(ApiKey.Produce, new RequestFault { DropsConnection = true });
        Assert.Equal(0, (await producer.SendAsync(Topic, null, "x")).Offset);
    }

    [Fact]
    public async Task Timestamp_with_an_offset_is_stored_as_the_same_instant()
    {
        await using var producer = Producers.To(_broker.Port);
        var instant = DateTimeOffset.UtcNow.AddDays(-1);
        var time = instant.ToOffset(TimeSpan.FromHours(5.5));
        await producer.SendAsync(
            new ProduceRecord<string?, string?>(Topic, "k", "v")
            {
                Timestamp = time,
                Partition = 0,
                Headers = [new("a", "1"u8.ToArray()), new("a", null), new("é", [])],
            }
        );
        var record = Assert.Single(TopicReader.ReadAll(_broker.Port, Topic));
        Assert.Equal(instant.ToUnixTimeMilliseconds(), record.TimestampMs);
        Assert.Equal("a=1;a=null;é=;", record.Headers);
    }

    [Fact]
    public async Task Transaction_commits_although_an_unrelated_partition_is_revoked()
    {
        await _broker.DisposeAsync();
        await Start(BrokersFixture.Settings);
        const string input = "input";
        BrokersFixture.CreateTopic(_broker.Port, input, partitions: 2);
        WrittenRecords.Write(_broker.Port, input, RetainedPartition, "a");
        await using var consumer = Member();
        await using var producer = new Producer<string?, string?>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{_broker.Port}", TransactionalId = "t" }
        );
        await foreach (var records in consumer.ReadBatchesAsync())
        {
            await using var transaction = await producer.BeginTransactionAsync(consumer);
            _ = producer.SendAsync(Topic, null, records[0].Value);

            // Keep the offset commit retrying until the other member has its partition.
            _broker.Faults.Add(ApiKey.TxnOffsetCommit, new RequestFault { Error = ErrorCode.RebalanceInProgress }, times: int.MaxValue);
            var committing = transaction.CommitAsync();
            await using var other = Member();
            var reading = Reader.Take(other, 1);
            Polling.Until(() => committing.IsCompleted || other.Assignment.Count > 0);
            _broker.Faults.Clear();
            await committing;
            WrittenRecords.Write(_broker.Port, input, 1 - RetainedPartition, "b");
            Assert.Equal(["b"], await reading);
            break;
        }

        Assert.Equal(["a"], TopicReader.ReadCommitted(_broker.Port, Topic).Select(record => record.Value));

        Consumer<string, string> Member()
        {
            var member = new Consumer<string, string>(
                new ClientCore(BrokersFixture.CreateSettings(_broker.Port)),
                Reader.Member("g", change: member => member with { Assignors = [new CooperativeStickyAssignor()] }) with
                {
                    AutoCommitIntervalMs = 0,
                }
            );
            member.Subscribe(input);
            return member;
        }
    }

    public async ValueTask InitializeAsync() => await Start([]);

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    /// <summary>
    /// Sends a record until it is acknowledged. On a busy host, the first attempt can exceed the test's short delivery timeout.
    /// </summary>
    private static async Task SendUntilAcknowledged(Producer<string?, string?> producer, string topic)
    {
        for (var isKnown = false; !isKnown; )
        {
            var sent = producer.SendAsync(topic, topic, topic).AsTask();
            await sent.ContinueWith(_ => { }, TaskScheduler.Default);
            isKnown = sent.IsCompletedSuccessfully;
        }
    }

    private async Task Start(Dictionary<string, string> config)
    {
        _broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = config });
        BrokersFixture.CreateTopic(_broker.Port, Topic);
    }

    /// <summary>Restarts the broker so that clients can reach it only through a relay.</summary>
    private async Task<Relay> RestartBehindRelay()
    {
        await _broker.DisposeAsync();
        var relay = new Relay(Ports.Take());
        await Start(
            new()
            {
                ["listeners"] = $"PLAINTEXT://127.0.0.1:{relay.Target},CONTROLLER://127.0.0.1:0",
                ["advertised.listeners"] = $"PLAINTEXT://127.0.0.1:{relay.Port}",
            }
        );
        return relay;
    }

    private List<string?> Values(string topic) => [.. TopicReader.ReadAll(_broker.Port, topic).Select(record => record.Value)];
}
