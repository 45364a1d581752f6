using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Records that are made of others, each exactly once, however often the work on them is given up.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ReadProcessWriteTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Each_record_is_made_of_its_input_once_though_each_third_transaction_is_aborted(BrokerKind kind)
    {
        const int count = 300;
        var (input, output) = (brokers.NewTopic(kind, partitions: 2), brokers.NewTopic(kind));
        await using (var source = Producers.To(brokers.Port(kind), new() { BatchBytes = 500 }))
        {
            await Task.WhenAll(Enumerable.Range(0, count).Select(i => source.SendAsync(input, $"{i}", $"{i}").AsTask()));
        }

        var server = $"127.0.0.1:{brokers.Port(kind)}";
        await using var producer = new Producer<string?, string?>(new ProducerOptions { BootstrapServers = server, TransactionalId = output });
        var settings = new ConsumerSettings
        {
            Member = new MemberSettings { GroupId = output }, Reset = OffsetReset.Earliest, CommitIntervalMs = 0,
        };
        var (written, round) = (0, 0);
        using var patience = new CancellationTokenSource(Patiently.Limit);
        while (written < count)
        {
            // A consumer that begins anew goes on where the last commit was.
            await using var consumer = new Consumer<string?, string?>(brokers.Connect(kind), settings);
            consumer.Subscribe(input);
            await foreach (var records in consumer.ReadBatchesAsync(countMax: 40, patience.Token))
            {
                await using var transaction = await producer.BeginTransactionAsync(consumer);
                foreach (var record in records)
                {
                    _ = producer.SendAsync(output, record.Key, record.Value);
                }

                if (++round % 3 != 0)
                {
                    await transaction.CommitAsync();
                    written += records.Count;
                }

                if (written >= count || round % 7 == 0)
                {
                    break;
                }
            }
        }

        Assert.Equal(
            Enumerable.Range(0, count), TopicReader.ReadCommitted(brokers.Port(kind), output).Select(record => int.Parse(record.Value!, null)).Order());
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task A_program_that_begins_anew_does_not_wait_for_what_it_left_open(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "a", "b");
        var options = new ProducerOptions
        {
            BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}", TransactionalId = topic, TransactionTimeoutMs = 600_000,
        };
        await using var killed = new Producer<string?, string?>(options);
        var left = await killed.BeginTransactionAsync();
        await left.SendOffsetsAsync(new ConsumerGroup(topic), [new(new TopicPartition(topic, 0), 1)]);

        await using var producer = new Producer<string?, string?>(options);
        var settings = Reader.Member(topic) with { CommitIntervalMs = 0 };
        await using var consumer = new Consumer<string, string>(brokers.Connect(kind), settings);
        consumer.Subscribe(topic);
        using var patience = new CancellationTokenSource(Patiently.Limit);
        await foreach (var record in consumer.ReadAsync(patience.Token))
        {
            Assert.Equal("a", record.Value);
            break;
        }
    }

    [Theory]
    [OnBarnabas("range"), OnBarnabas("cooperative-sticky"), OnBarnabas("consumer")]
    [OnKafka("range"), OnKafka("cooperative-sticky"), OnKafka("consumer")]
    public async Task Members_that_come_and_go_cost_no_transaction(BrokerKind kind, string protocol)
    {
        const int Partitions = 3, Steps = 10, Each = 10;
        var (input, output) = (brokers.NewTopic(kind, Partitions), brokers.NewTopic(kind));
        var members = new Queue<(Consumer<string, string> Consumer, Task Work)>();
        var random = new Random();
        for (var step = 0; step < Steps; step++)
        {
            for (var partition = 0; partition < Partitions; partition++)
            {
                var first = ((step * Partitions) + partition) * Each;
                WrittenRecords.Write(brokers.Port(kind), input, partition, Enumerable.Range(first, Each).Select(value => value.ToString()));
            }

            if (members.Count < 2 || (members.Count < 4 && random.Next(2) == 0))
            {
                var consumer = new Consumer<string, string>(brokers.Connect(kind), Reader.Member(output, protocol == "consumer", member => member with
                {
                    Assignors = protocol == "range" ? [new RangeAssignor()] : [new CooperativeStickyAssignor()],
                }) with { CommitIntervalMs = 0, CloseTimeoutMs = 60_000 });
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

        // Work that failed says why below.
        Patiently.Until(() => members.Any(member => member.Work.IsFaulted)
            || TopicReader.ReadCommitted(brokers.Port(kind), output).Count >= Steps * Partitions * Each);
        foreach (var (consumer, work) in members)
        {
            await consumer.DisposeAsync();
            await work;
        }

        Assert.Equal(
            Enumerable.Range(0, Steps * Partitions * Each), TopicReader.ReadCommitted(brokers.Port(kind), output).Select(record => int.Parse(record.Value!)).Order());

        async Task WorkAsync(Consumer<string, string> consumer, string name)
        {
            await using var producer = new Producer<string?, string?>(
                new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}", TransactionalId = name });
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
    public async Task A_consumer_that_commits_by_itself_is_refused()
    {
        var server = $"127.0.0.1:{brokers.Port(BrokerKind.Barnabas)}";
        await using var producer = new Producer<string?, string?>(new ProducerOptions { BootstrapServers = server, TransactionalId = "x" });
        await using var consumer = new Consumer<string?, string?>(
            brokers.Connect(BrokerKind.Barnabas), new ConsumerSettings { Member = new MemberSettings { GroupId = "g" } });
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => producer.BeginTransactionAsync(consumer));
        Assert.Contains("enable.auto.commit=false", error.Message, StringComparison.Ordinal);
    }
}
