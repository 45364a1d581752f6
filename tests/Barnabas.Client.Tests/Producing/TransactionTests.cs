using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Producing;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Checks that transactions are atomic.</summary>
[Collection(BrokersCollection.Name)]
public sealed class TransactionTests(BrokersFixture brokers)
{
    private static readonly ProducerSettings Settings = new() { TransactionalId = "writer", LingerMs = 1 };

    [Theory, OnBarnabas, OnKafka]
    public Task Committed_records_are_visible_and_aborted_records_are_not(BrokerKind kind) =>
        CommitAndAbort(brokers.Port(kind), brokers.NewTopic(kind, partitions: 2));

    [Fact]
    public async Task Transactions_work_at_transaction_version_1()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        SetTransactionVersion(broker.Port, 1);
        BrokersFixture.CreateTopic(broker.Port, "orders", partitions: 2);
        await CommitAndAbort(broker.Port, "orders");
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Offsets_are_committed_atomically_with_the_records(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var group = new ConsumerGroup($"group-of-{topic}");
        await using var producer = Producers.To(brokers.Port(kind), Settings with { TransactionalId = topic });
        await using (var aborted = await producer.BeginTransactionAsync())
        {
            await aborted.SendOffsetsAsync(group, [new(new TopicPartition(topic, 0), 7)]);
        }

        Assert.Equal(-1, GetCommittedOffset(kind, group.GroupId, topic));
        await using (var transaction = await producer.BeginTransactionAsync())
        {
            _ = producer.SendAsync(topic, null, "x");
            await transaction.SendOffsetsAsync(group, [new(new TopicPartition(topic, 0), 8)]);
            await transaction.CommitAsync();
        }

        Assert.Equal(8, GetCommittedOffset(kind, group.GroupId, topic));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Second_producer_with_the_same_transactional_id_fences_the_first(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        await using var first = Producers.To(brokers.Port(kind), Settings with { TransactionalId = topic });
        await using var transaction = await first.BeginTransactionAsync();
        await first.SendAsync(topic, null, "first");
        await using var second = Producers.To(brokers.Port(kind), Settings with { TransactionalId = topic });
        await using (var next = await second.BeginTransactionAsync())
        {
            await second.SendAsync(topic, null, "second");
            await next.CommitAsync();
        }

        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await first.SendAsync(topic, null, "late"));
        Assert.Contains($"another producer with the transactional.id {topic} has fenced this one", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());
        Assert.Equal(["second"], ReadCommitted(brokers.Port(kind), topic));
    }

    [Fact]
    public async Task Disposal_tolerates_a_concurrent_abort()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var producer = Producers.To(broker.Port, Settings);
        for (var round = 0; round < 30; round++)
        {
            var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync("orders", null, "1");
            var abort = transaction.AbortAsync();
            var disposals = Enumerable.Range(0, 10_000).TakeWhile(_ => !abort.IsCompleted).Select(_ => transaction.DisposeAsync().AsTask());
            Assert.Null(await Xunit.Record.ExceptionAsync(() => Task.WhenAll(disposals)));
            await abort;
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Commit_without_a_response_is_in_doubt_and_can_only_be_retried()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var producer = Producers.To(broker.Port, Settings with { EndTxnTimeoutMs = 300 });
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync("orders", null, "1");
        broker.Faults.Add(ApiKey.EndTxn, new RequestFault { Delay = TimeSpan.FromSeconds(1), LosesResponse = true });
        var error = await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());
        Assert.Contains("in doubt, and may only be repeated", error.Message, StringComparison.Ordinal);
        Assert.True(transaction.IsInDoubt);
        await Assert.ThrowsAsync<InvalidOperationException>(() => transaction.AbortAsync());
        await Assert.ThrowsAsync<InvalidOperationException>(() => producer.BeginTransactionAsync());
        await transaction.DisposeAsync();
        await RetryCommit(transaction);
        await using var next = await producer.BeginTransactionAsync();
        await producer.SendAsync("orders", null, "2");
        await next.CommitAsync().ContinueWith(_ => { }, TaskScheduler.Default);
        await RetryCommit(next);
        Assert.Equal(["1", "2"], ReadCommitted(broker.Port, "orders"));
    }

    [Fact]
    public async Task Failed_record_fails_the_commit()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var producer = Producers.To(broker.Port, Settings);
        await using (var transaction = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync("orders", null, "1");
            broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.InvalidRecord });
            _ = producer.SendAsync("orders", null, "lost");
            var error = await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());
            Assert.Contains("can only be aborted: orders-0: INVALID_RECORD", error.Message, StringComparison.Ordinal);
            Assert.Throws<BarnabasException>(() =>
            {
                _ = producer.SendAsync("orders", null, "more");
            });
        }

        await using (var transaction = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync("orders", null, "2");
            await transaction.CommitAsync();
        }

        Assert.Equal(["2"], ReadCommitted(broker.Port, "orders"));
        await producer.FlushAsync(); // the transactions have already reported the failures
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "Slow")]
    public async Task Transactions_stay_atomic_under_injected_faults(short version)
    {
        const int transactions = 150,
            records = 20;
        var random = new Random(version);
        ApiKey[] apis = [ApiKey.Produce, ApiKey.EndTxn, ApiKey.InitProducerId, ApiKey.AddPartitionsToTxn, ApiKey.FindCoordinator];
        RequestFault[] faults =
        [
            new() { DropsConnection = true },
            new() { LosesResponse = true },
            new() { Error = ErrorCode.CoordinatorLoadInProgress },
            new() { Error = ErrorCode.ConcurrentTransactions },
            new() { Error = ErrorCode.InvalidRecord },
        ];
        await using var broker = await EmbeddedBroker.StartAsync();
        SetTransactionVersion(broker.Port, version);
        BrokersFixture.CreateTopic(broker.Port, "orders");
        var connections = BrokersFixture.CreateSettings(broker.Port) with { ReconnectBackoffMs = 1, RetryBackoffMs = 1, MaxBackoffMs = 10 };
        var expected = new List<string>();
        await using (var producer = Producers.To(connections, Settings with { BatchBytes = 200 }))
        {
            for (var number = 0; number < transactions; number++)
            {
                await using var transaction = await Begin(producer);
                broker.Faults.Add(apis[random.Next(apis.Length)], faults[random.Next(faults.Length)]);
                try
                {
                    for (var i = 0; i < records; i++)
                    {
                        _ = producer.SendAsync("orders", null, $"{number}-{i}");
                    }

                    await transaction.CommitAsync();
                }
                catch (BarnabasException) when (!transaction.IsInDoubt)
                {
                    continue;
                }
                catch (BarnabasException)
                {
                    await RetryCommit(transaction);
                }

                expected.AddRange(Enumerable.Range(0, records).Select(i => $"{number}-{i}"));
            }
        }

        Assert.InRange(expected.Count, transactions * records / 2, (transactions * records) - 1);
        Assert.Equal(expected, ReadCommitted(broker.Port, "orders"));
    }

    [Fact]
    public async Task Transactional_producer_requires_a_transaction_and_plain_producer_rejects_one()
    {
        await using var producer = Producers.To(brokers.Port(BrokerKind.Barnabas), Settings);
        Assert.Throws<InvalidOperationException>(() =>
        {
            _ = producer.SendAsync("orders", null, "x");
        });
        await using var plain = Producers.To(brokers.Port(BrokerKind.Barnabas));
        await Assert.ThrowsAsync<InvalidOperationException>(() => plain.BeginTransactionAsync());
    }

    private static void SetTransactionVersion(int port, short version)
    {
        using var client = new WireClient(port);
        var set = client.Call<UpdateFeaturesResponse>(
            new UpdateFeaturesRequest
            {
                TimeoutMs = 30_000,
                FeatureUpdates =
                [
                    new()
                    {
                        Feature = "transaction.version",
                        MaxVersionLevel = version,
                        UpgradeType = version == 1 ? (sbyte)2 : (sbyte)1,
                    },
                ],
            },
            2
        );
        Assert.Equal(ErrorCode.None, set.ErrorCode);

        // Clients read the feature level when they connect, and the broker applies it shortly after the controller commits it.
        Polling.Until(() =>
            client
                .Call<ApiVersionsResponse>(new ApiVersionsRequest { ClientSoftwareName = "tests", ClientSoftwareVersion = "1" }, 3)
                .FinalizedFeatures!.Exists(feature => feature.Name == "transaction.version" && feature.MaxVersionLevel == version)
        );
    }

    /// <summary>Retries, because an injected fault can permanently fail the first request to the coordinator.</summary>
    private static async Task<Transaction> Begin(Producer<string?, string?> producer)
    {
        while (true)
        {
            try
            {
                return await producer.BeginTransactionAsync();
            }
            catch (BarnabasException error) when (error.Error == ErrorCode.InvalidRecord)
            {
                // The next attempt has no injected fault.
            }
        }
    }

    private static async Task RetryCommit(Transaction transaction)
    {
        while (transaction.IsInDoubt)
        {
            await transaction.CommitAsync().ContinueWith(_ => { }, TaskScheduler.Default);
        }
    }

    private static async Task CommitAndAbort(int port, string topic)
    {
        await using var producer = Producers.To(port, Settings with { TransactionalId = topic, BatchBytes = 1000 });
        for (var round = 0; round < 6; round++)
        {
            await using var transaction = await producer.BeginTransactionAsync();
            for (var i = 0; i < 200; i++)
            {
                _ = producer.SendAsync(topic, $"{i % 7}", $"{round}-{i}");
            }

            switch (round % 3)
            {
                case 0:
                    await transaction.CommitAsync();
                    break;
                case 1:
                    await transaction.AbortAsync();
                    break;
            }
        }

        await producer.FlushAsync(); // the transactions have already reported the failures
        var expected = new[] { 0, 3 }.SelectMany(round => Enumerable.Range(0, 200).Select(i => $"{round}-{i}"));
        Assert.Equal(
            expected.Order(StringComparer.Ordinal),
            ReadCommitted(port, topic, 0).Concat(ReadCommitted(port, topic, 1)).Order(StringComparer.Ordinal)
        );
    }

    /// <summary>Returns the values that a read_committed consumer sees.</summary>
    private static IEnumerable<string?> ReadCommitted(int port, string topic, int partition = 0) =>
        TopicReader.ReadCommitted(port, topic, partition).Select(record => record.Value);

    private long GetCommittedOffset(BrokerKind kind, string group, string topic)
    {
        using var client = new WireClient(brokers.Port(kind));
        var response = Polling.Retry(
            () =>
                client
                    .Call<OffsetFetchResponse>(
                        new OffsetFetchRequest
                        {
                            RequireStable = true,
                            Groups = [new() { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [0] }] }],
                        },
                        8
                    )
                    .Groups![0],
            found => found.ErrorCode != ErrorCode.None || found.Topics![0].Partitions![0].ErrorCode != ErrorCode.None
        );
        return response.Topics![0].Partitions![0].CommittedOffset;
    }
}
