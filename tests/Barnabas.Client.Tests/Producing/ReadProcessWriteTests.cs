using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Tests exactly-once read-process-write loops with aborted transactions.</summary>
[Collection(SlowBrokersCollection.Name)]
public sealed class ReadProcessWriteTests(BrokersFixture brokers)
{
    private const int Count = 300;

    [Theory, OnBarnabas, OnKafka]
    [Trait("Category", "Slow")]
    public async Task Each_input_is_copied_once_although_every_third_transaction_aborts(BrokerKind kind)
    {
        var (input, output) = (brokers.NewTopic(kind, partitions: 2), brokers.NewTopic(kind));
        await CopyWithAbortsAsync(brokers.Port(kind), input, output, _ => Task.CompletedTask);
        AssertCopiedOnce(brokers.Port(kind), output);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_input_is_copied_once_although_leaders_move_during_transactions()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3, new EmbeddedClusterOptions { Config = BrokersFixture.Settings });
        await using var admin = Admins.To(cluster.GetPort(1));
        await admin.Topics.CreateAsync([new NewTopic("input", Partitions: 2), new NewTopic("output", Partitions: 1)]);
        TopicPartition[] all = [new("input", 0), new("input", 1), new("output", 0)];
        await CopyWithAbortsAsync(cluster.GetPort(1), "input", "output", async round =>
        {
            IReadOnlyList<int> replicas = [.. Enumerable.Range(round, 3).Select(node => (node % 3) + 1)];
            await admin.Replicas.ReassignAsync(all.ToDictionary(partition => partition, IReadOnlyList<int>? (_) => replicas));

            // On a slow host, a replica may be out of sync for a while.
            var isMoved = false;
            await Polling.Until(
                () => isMoved,
                async () =>
                    isMoved =
                        await Record.ExceptionAsync(() => admin.Replicas.ElectPreferredLeadersAsync(all)) is null
                        && await LeaderAsync() == replicas[0]
            );
        });
        AssertCopiedOnce(cluster.GetPort((await LeaderAsync())!.Value), "output");

        async Task<int?> LeaderAsync() => (await admin.Topics.DescribeAsync("output")).Partitions[0].Leader;
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Restarted_application_does_not_wait_for_its_open_transaction(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "a", "b");
        var options = new ProducerOptions
        {
            BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}",
            TransactionalId = topic,
            TransactionTimeoutMs = 600_000,
        };
        await using var killed = new Producer<string?, string?>(options);
        var abandoned = await killed.BeginTransactionAsync();
        await abandoned.SendOffsetsAsync(new ConsumerGroup(topic), [new(new TopicPartition(topic, 0), 1)]);

        await using var producer = new Producer<string?, string?>(options);
        var settings = Reader.Member(topic) with { AutoCommitIntervalMs = 0 };
        await using var consumer = new Consumer<string, string>(brokers.Connect(kind), settings);
        consumer.Subscribe(topic);
        using var timeout = new CancellationTokenSource(Polling.Limit);
        await foreach (var record in consumer.ReadAsync(timeout.Token))
        {
            Assert.Equal("a", record.Value);
            break;
        }
    }

    [Theory]
    [OnBarnabas("range"), OnBarnabas("cooperative-sticky"), OnBarnabas("consumer")]
    [OnKafka("range"), OnKafka("cooperative-sticky"), OnKafka("consumer")]
    [Trait("Category", "Slow")]
    public async Task Members_joining_and_leaving_fail_no_transaction(BrokerKind kind, string protocol)
    {
        const int Partitions = 3,
            Steps = 10,
            PerPartition = 10;
        var (input, output) = (brokers.NewTopic(kind, Partitions), brokers.NewTopic(kind));
        var members = new Queue<(Consumer<string, string> Consumer, Task Work)>();
        var random = new Random();
        for (var step = 0; step < Steps; step++)
        {
            for (var partition = 0; partition < Partitions; partition++)
            {
                var first = ((step * Partitions) + partition) * PerPartition;
                WrittenRecords.Write(
                    brokers.Port(kind),
                    input,
                    partition,
                    Enumerable.Range(first, PerPartition).Select(value => value.ToString())
                );
            }

            if (members.Count < 2 || (members.Count < 4 && random.Next(2) == 0))
            {
                var consumer = new Consumer<string, string>(
                    brokers.Connect(kind),
                    Reader.Member(output, protocol == "consumer", member =>
                        member with
                        {
                            Assignors = protocol == "range" ? [new RangeAssignor()] : [new CooperativeStickyAssignor()],
                        }
                    ) with
                    {
                        AutoCommitIntervalMs = 0,
                        CloseTimeoutMs = 60_000,
                    }
                );
                consumer.Subscribe(input);
                members.Enqueue((consumer, WorkAsync(consumer, $"{output}-{step}")));
            }
            else
            {
                var (consumer, work) = members.Dequeue();
                await consumer.DisposeAsync();
                await work;
            }
        }

        // If a member failed, awaiting it below reports the error.
        Polling.Until(() =>
            members.Any(member => member.Work.IsFaulted)
            || TopicReader.ReadCommitted(brokers.Port(kind), output).Count >= Steps * Partitions * PerPartition
        );
        foreach (var (consumer, work) in members)
        {
            await consumer.DisposeAsync();
            await work;
        }

        Assert.Equal(
            Enumerable.Range(0, Steps * Partitions * PerPartition),
            TopicReader.ReadCommitted(brokers.Port(kind), output).Select(record => int.Parse(record.Value!)).Order()
        );

        async Task WorkAsync(Consumer<string, string> consumer, string name)
        {
            await using var producer = new Producer<string?, string?>(
                new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}", TransactionalId = name }
            );
            await foreach (var records in consumer.ReadBatchesAsync(countMax: 4))
            {
                await using var transaction = await producer.BeginTransactionAsync(consumer);
                foreach (var record in records)
                {
                    _ = producer.SendAsync(output, record.Key, record.Value);
                }

                await transaction.CommitAsync();
            }
        }
    }

    [Fact]
    public async Task Consumer_with_auto_commit_is_rejected()
    {
        var server = $"127.0.0.1:{brokers.Port(BrokerKind.Barnabas)}";
        await using var producer = new Producer<string?, string?>(new ProducerOptions { BootstrapServers = server, TransactionalId = "x" });
        await using var consumer = new Consumer<string?, string?>(
            brokers.Connect(BrokerKind.Barnabas),
            new ConsumerSettings { Member = new MemberSettings { GroupId = "g" } }
        );
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => producer.BeginTransactionAsync(consumer));
        Assert.Contains("enable.auto.commit=false", error.Message, StringComparison.Ordinal);
    }

    /// <summary>The coordinator confirms a commit before it writes the markers that make the records visible.</summary>
    private static void AssertCopiedOnce(int port, string output) =>
        Assert.Equal(
            Enumerable.Range(0, Count),
            Polling
                .Retry(() => TopicReader.ReadCommitted(port, output), records => records.Count < Count)
                .Select(record => int.Parse(record.Value!, null))
                .Order()
        );

    /// <summary>Produces records and copies them in transactions, aborting every third.</summary>
    private static async Task CopyWithAbortsAsync(int port, string input, string output, Func<int, Task> inTransaction)
    {
        await using (var source = Producers.To(port, new() { BatchBytes = 500 }))
        {
            await Task.WhenAll(Enumerable.Range(0, Count).Select(i => source.SendAsync(input, $"{i}", $"{i}").AsTask()));
        }

        var server = $"127.0.0.1:{port}";
        await using var producer = new Producer<string?, string?>(
            new ProducerOptions { BootstrapServers = server, TransactionalId = output }
        );
        var settings = new ConsumerSettings
        {
            Member = new MemberSettings { GroupId = output },
            Reset = OffsetReset.Earliest,
            AutoCommitIntervalMs = 0,
        };
        var (written, round) = (0, 0);
        using var timeout = new CancellationTokenSource(Polling.Limit);
        while (written < Count)
        {
            // A new consumer resumes from the last committed offset.
            await using var consumer = new Consumer<string?, string?>(new ClientCore(BrokersFixture.CreateSettings(port)), settings);
            consumer.Subscribe(input);
            await foreach (var records in consumer.ReadBatchesAsync(countMax: 40, timeout.Token))
            {
                await using var transaction = await producer.BeginTransactionAsync(consumer);
                foreach (var record in records)
                {
                    _ = producer.SendAsync(output, record.Key, record.Value);
                }

                await inTransaction(round);
                timeout.CancelAfter(Polling.Limit);
                if (++round % 3 != 0)
                {
                    await transaction.CommitAsync();
                    written += records.Count;
                }

                if (written >= Count || round % 7 == 0)
                {
                    break;
                }
            }
        }
    }
}
