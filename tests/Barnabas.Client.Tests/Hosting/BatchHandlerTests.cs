using System.Collections.Concurrent;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests batch handlers in a generic host.</summary>
[Collection(BrokersCollection.Name)]
public sealed class BatchHandlerTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas);
    private readonly ConcurrentQueue<string> _seen = new();

    [Fact]
    public async Task Handler_class_receives_full_batches_and_a_stop_leaves_the_rest_uncommitted()
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b", "c", "d", "e");
        var host = await Hosts.StartAsync(_port, (services, barnabas) =>
        {
            services.AddSingleton(_seen);
            barnabas.AddBatchConsumer<string, string, JoiningHandler>(_topic, _topic, options =>
                (options.MaxBatchSize, options.MaxBatchWait) = (2, TimeSpan.FromDays(1))
            );
        });
        _seen.WaitFor("cd");
        await Hosts.StopAsync(host);
        Assert.Equal(["ab", "cd"], _seen);
        Assert.Equal(4, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic));
    }

    [Fact]
    public async Task Failing_batch_is_retried_as_a_whole_and_never_committed()
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b", "c", "d");
        var host = await Hosts.StartAsync(_port, (_, barnabas) => barnabas.AddBatchConsumer<string, string>(
                _topic,
                _topic,
                (records, _) =>
                {
                    _seen.Enqueue(string.Concat(records.Select(record => record.Value)));
                    return records[0].Value == "c" ? throw new InvalidOperationException() : default;
                },
                options => (options.MaxBatchSize, options.MaxRetryDelay) = (2, TimeSpan.FromMilliseconds(1))
            ));
        Polling.Until(() => _seen.Count > 8);
        await Hosts.StopAsync(host);
        Assert.Equal(["ab", "cd"], _seen.Distinct());
        Assert.Equal(2, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Only_failing_and_unreadable_records_of_a_batch_go_to_retry_and_dead_letter_topics()
    {
        var (retry, deadLetterTopic) = (brokers.NewTopic(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        WrittenRecords.Write(_port, _topic, 0, "1", "x", "2", "-3", "4", "5", "6");
        var host = await Hosts.StartAsync(_port, (_, barnabas) => barnabas
                .AddSerde(new NumberText())
                .AddBatchConsumer<string, int>(
                    _topic,
                    _topic,
                    (records, _) =>
                    {
                        Assert.DoesNotContain(records, record => record.Value < 0);
                        records.ToList().ForEach(record => _seen.Enqueue($"{record.Value}"));
                        return default;
                    },
                    options =>
                    {
                        (options.MaxBatchSize, options.MaxAttempts, options.MinRetryDelay, options.DeadLetterTopic) = (
                            7,
                            2,
                            TimeSpan.Zero,
                            deadLetterTopic
                        );
                        options.RetryTopics.Add(new RetryTopic(retry, TimeSpan.FromMilliseconds(1)));
                    }
                ));
        await using var deadLetters = Consumers.Create(_port);
        deadLetters.Assign(new TopicPartition(deadLetterTopic, 0));
        Assert.Equal(["x", "-3"], await deadLetters.TakeAsync(2));
        _seen.WaitFor("6");
        await Hosts.StopAsync(host);
        Assert.Equal(["1", "2", "4", "5", "6"], _seen.Distinct());
        Assert.Equal(["-3"], TopicReader.ReadCommitted(_port, retry).Select(record => record.Value).Distinct());
    }

    [Fact]
    public async Task Batch_that_waits_for_a_retry_does_not_block_a_rebalance()
    {
        WrittenRecords.Write(_port, _topic, 0, "a");
        var host = await Hosts.StartAsync(
            _port,
            (_, barnabas) =>
                barnabas.AddBatchConsumer<string, string>(
                    _topic,
                    _topic,
                    (_, _) =>
                    {
                        _seen.Enqueue("failed");
                        throw new InvalidOperationException();
                    },
                    options =>
                        (options.MaxBatchSize, options.MinRetryDelay, options.MaxRetryDelay) = (
                            1,
                            TimeSpan.FromDays(1),
                            TimeSpan.FromDays(1)
                        )
                ),
            ("Consumer:HeartbeatInterval", "00:00:00.1")
        );
        _seen.WaitFor("failed");
        await using (var other = new Reader(Consumers.Create(_port, _topic)))
        {
            other.Consumer.Subscribe(_topic);
            Polling.Until(() => _seen.Count + other.Handled.Count > 1);
        }

        await Hosts.StopAsync(host);
    }

    private sealed class JoiningHandler(ConcurrentQueue<string> seen) : IBatchHandler<string, string>
    {
        public ValueTask HandleAsync(IReadOnlyList<ConsumeRecord<string, string>> records, CancellationToken cancellationToken)
        {
            seen.Enqueue(string.Concat(records.Select(record => record.Value)));
            return default;
        }
    }
}
