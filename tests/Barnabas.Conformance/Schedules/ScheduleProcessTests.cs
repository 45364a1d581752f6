using System.Diagnostics;
using System.Globalization;
using System.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Schedules;

/// <summary>
/// Tests schedule topics with broker processes and unmodified clients. BARNABAS_SCHEDULE_SECONDS sets how long brokers are killed (15).
/// </summary>
public sealed class ScheduleProcessTests(ITestOutputHelper output)
{
    private const string Later = "orders.later",
        Orders = "orders",
        Checks = "orders.checks",
        Last = "last",
        NotBefore = "not.before";
    private const int Nodes = 3,
        Partitions = 6,
        MaxDelayMs = 2_000;

    private static readonly string[] Libraries = [TextProducer.Java, TextProducer.Rdkafka, TextProducer.Dotnet];

    // The budget is too small for all waiting records, and segments are short-lived, so kills also interrupt replays and trimming.
    private static readonly Dictionary<string, string> ClusterSettings = new()
    {
        ["min.insync.replicas"] = "2",
        ["broker.session.timeout.ms"] = "3000",
        ["broker.heartbeat.interval.ms"] = "500",
        ["leader.imbalance.check.interval.seconds"] = "1",
        ["barnabas.schedule.trim.delay.ms"] = "0",
        ["barnabas.schedule.memory.bytes"] = "32768",
        ["log.roll.ms"] = "3000",
        ["log.initial.task.delay.ms"] = "0",
        ["log.retention.check.interval.ms"] = "500",
    };

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task No_record_is_early_lost_or_repeated_while_brokers_are_killed()
    {
        Needs.Require(Need.Kafka);
        var duration = TimeSpan.FromSeconds(
            int.Parse(Environment.GetEnvironmentVariable("BARNABAS_SCHEDULE_SECONDS") ?? "15", CultureInfo.InvariantCulture)
        );
        var nodes = BrokerProcess.StartQuorum(Nodes, ClusterSettings);
        using var stopping = new CancellationTokenSource();
        try
        {
            var bootstrap = string.Join(',', nodes.Select(node => node.Bootstrap));
            await CreateTopics(bootstrap, Nodes, Partitions);
            var reading = Task.Run(() => ReadTarget(bootstrap, Partitions, duration));
            using var started = new CountdownEvent(Libraries.Length);
            var writing = Libraries
                .Select(library =>
                    Task.Factory.StartNew(() => Write(library, bootstrap, started, stopping.Token), TaskCreationOptions.LongRunning)
                )
                .ToList();
            Polling.Until(() => started.IsSet || writing.Any(task => task.IsCompleted));
            var kills = await KillNodes(nodes, duration);
            await stopping.CancelAsync();
            var expected = (await Task.WhenAll(writing)).SelectMany(values => values).ToList();
            await SendLastRecords(bootstrap, Partitions);

            var arrived = await reading;
            output.WriteLine($"{expected.Count} records, {kills} kills");
            Assert.Empty(expected.Except(arrived));
            Assert.Empty(arrived.Except(expected));
            Assert.Empty(arrived.CountBy(value => value).Where(count => count.Value > 1).Select(count => count.Key));
        }
        catch
        {
            Array.ForEach(nodes, node => output.WriteLine($"{node.Bootstrap}:\n{node.Process.Output}{node.Process.Errors}"));
            throw;
        }
        finally
        {
            await stopping.CancelAsync();
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    [ProgramTheory]
    [InlineData(TextProducer.Java, "barnabas.delay.ms must be")]
    [InlineData(TextProducer.Rdkafka, "InvalidRecord")]
    [InlineData(TextProducer.Dotnet, "barnabas.delay.ms must be")]
    [Trait("Category", "Slow")]
    public async Task Idempotent_producer_continues_after_an_invalid_record(string library, string reason)
    {
        using var broker = BrokerProcess.Start();
        await CreateTopics(broker.Bootstrap, nodes: 1, partitions: 1);
        using var producer = TextProducer.Create(library, broker.Bootstrap, Later);
        string[] alone = ["invalid-first", "a", "invalid-between", "b"];
        foreach (var value in alone)
        {
            Send(value);
            producer.Flush();
        }

        Assert.Equal(["invalid-between", "invalid-first"], producer.Failures.Keys.Order());
        Assert.All(producer.Failures.Values, failure => Assert.Contains(reason, failure));

        // Here, later batches are in flight when one is rejected. The valid records of a rejected batch fail with it.
        var pipelined = Enumerable.Range(0, 3000).Select(i => i % 1000 == 500 ? $"invalid-{i}" : $"valid-{i}").ToList();
        pipelined.ForEach(Send);
        producer.Flush();
        Send("c");
        producer.Flush();
        await SendLastRecords(broker.Bootstrap, partitions: 1, delayMs: 0);

        var arrived = await ReadTarget(broker.Bootstrap, partitions: 1, TimeSpan.Zero);
        Assert.Equal(alone.Concat(pipelined).Append("c").Except(producer.Failures.Keys), arrived);
        Assert.DoesNotContain(arrived, IsInvalid);
        Assert.Equal("c", arrived[^1]);

        static bool IsInvalid(string value) => value.StartsWith("invalid", StringComparison.Ordinal);

        void Send(string value) =>
            producer.Send("key", value, $"barnabas.delay.ms={(IsInvalid(value) ? "soon" : "0")}", $"padding={new string('p', 1000)}");
    }

    // Even partitions release to the same broker, and odd partitions to another one.
    private static async Task CreateTopics(string bootstrap, int nodes, int partitions)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = bootstrap, CallTimeout = Polling.Limit });
        await Polling.Until(() => admin.Cluster.DescribeAsync().GetAwaiter().GetResult().Brokers.Count == nodes, () => Task.Delay(20));
        await admin.Topics.CreateAsync(new NewTopic(Orders) { ReplicaAssignment = Assign(partition => partition + (partition % 2)) });
        await admin.Topics.CreateAsync(new NewTopic(Checks, 1, nodes));
        await admin.Topics.CreateAsync(
            new NewTopic(Later)
            {
                ReplicaAssignment = Assign(partition => partition),
                Configs = new Dictionary<string, string>
                {
                    ["barnabas.schedule.target"] = Orders,
                    ["barnabas.schedule.check.topic"] = Checks,
                    ["barnabas.schedule.check.after.ms"] = "10",
                },
            }
        );

        int[][] Assign(Func<int, int> getFirst) =>
            [
                .. Enumerable
                    .Range(0, partitions)
                    .Select(partition => Enumerable.Range(getFirst(partition), nodes).Select(node => 1 + (node % nodes)).ToArray()),
            ];
    }

    // The pauses are inputs of the test. They do not wait for a condition.
    private static async Task<int> KillNodes(BrokerProcess[] nodes, TimeSpan duration)
    {
        var kills = 0;
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < duration || kills < nodes.Length; kills++)
        {
            await Task.Delay(Random.Shared.Next(1_000, 2_500));
            var victim = nodes[kills % nodes.Length];
            victim.Kill();
            await Task.Delay(Random.Shared.Next(1_000));
            victim.Start();
        }

        Assert.DoesNotContain(nodes, node => node.Process.HasExited);
        return kills;
    }

    // Returns the values that must arrive.
    private static List<string> Write(string library, string bootstrap, CountdownEvent started, CancellationToken stopping)
    {
        using var producer = TextProducer.Create(library, bootstrap, Later);
        List<string> expected = [library];
        producer.Send(library, library);
        producer.Flush();
        started.Signal();
        for (var number = 0; !stopping.WaitHandle.WaitOne(5); number++)
        {
            var (name, nowMs, delayMs) = ($"{library}-{number}", NowMs, Random.Shared.Next(MaxDelayMs));
            var (delay, notBefore) = ($"barnabas.delay.ms={delayMs}", $"{NotBefore}={nowMs + delayMs}");
            switch (number % 8)
            {
                case 0:
                    producer.Send(name, name, "barnabas.delay.level=1", $"{NotBefore}={nowMs + 1000}");
                    break;
                case 1:
                    producer.Send(name, name, $"barnabas.deliver.at={nowMs + delayMs}", notBefore);
                    break;
                case 2:
                    producer.Send(name, name, "barnabas.action=hold", delay, notBefore);
                    producer.Send(name, $"{name}-commit", "barnabas.action=commit");
                    break;
                case 3:
                    producer.Send(name, $"{name}-rolled-back", "barnabas.action=hold");
                    producer.Send(name, $"{name}-rollback", "barnabas.action=rollback");
                    producer.Send(name, $"{name}-late-commit", "barnabas.action=commit");
                    continue;
                default:
                    producer.Send(name, name, delay, notBefore);
                    break;
            }

            expected.Add(name);
        }

        producer.Flush();
        Assert.Empty(producer.Failures);
        return expected;
    }

    // No earlier record has a longer delay, so each partition releases this record last.
    private static async Task SendLastRecords(string bootstrap, int partitions, int delayMs = MaxDelayMs)
    {
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = bootstrap, DeliveryTimeout = Polling.Limit }
        );
        for (var partition = 0; partition < partitions; partition++)
        {
            await producer.SendAsync(
                new ProduceRecord<string, string>(Later, Last, Last)
                {
                    Partition = partition,
                    Headers = [new("barnabas.delay.ms", Encoding.UTF8.GetBytes($"{delayMs}"))],
                }
            );
        }
    }

    // Returns the values before each partition's last record. Fails if a record is early.
    private static async Task<List<string>> ReadTarget(string bootstrap, int partitions, TimeSpan duration)
    {
        await using var consumer = new Consumer<string, string>(
            new ConsumerOptions
            {
                BootstrapServers = bootstrap,
                OffsetReset = OffsetReset.Earliest,
                IsolationLevel = ConsumerIsolationLevel.ReadUncommitted,
            }
        );
        consumer.Assign([.. Enumerable.Range(0, partitions).Select(partition => new TopicPartition(Orders, partition))]);
        using var timeout = new CancellationTokenSource(duration + Polling.Limit);
        var values = new List<string>();
        await foreach (var record in consumer.ReadAsync(timeout.Token))
        {
            var notBeforeMs = record
                .Headers.ToArray()
                .Where(header => header.Key == NotBefore)
                .Select(header => long.Parse(header.Value, CultureInfo.InvariantCulture))
                .SingleOrDefault();
            var earlyMs = notBeforeMs - Math.Min(NowMs, record.TimestampMs);
            Assert.True(earlyMs <= 0, $"{record.Value} was released {earlyMs} ms early");
            if (record.Value != Last)
            {
                values.Add(record.Value!);
            }
            else if (--partitions == 0)
            {
                break;
            }
        }

        return values;
    }
}
