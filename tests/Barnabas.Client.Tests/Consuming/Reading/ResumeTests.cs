using Barnabas.Base;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>A read loop that ends early skips no record.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ResumeTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly TopicPartition _at = new(brokers.NewTopic(BrokerKind.Barnabas), 0);

    [Fact]
    public async Task Second_loop_returns_committed_records_that_follow_an_aborted_transaction()
    {
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{_port}", TransactionalId = _at.Topic }
        );
        foreach (
            var values in (string[][])
                [
                    ["x"],
                    ["a", "b", "c"],
                    ["x"],
                    ["d"],
                ]
        )
        {
            await using var transaction = await producer.BeginTransactionAsync();
            foreach (var value in values)
            {
                await producer.SendAsync(_at.Topic, "k", value);
            }

            await (values[0] == "x" ? transaction.AbortAsync() : transaction.CommitAsync());
        }

        WrittenRecords.Write(_port, _at.Topic, 0, "end");
        await using var consumer = Consumers.Create(_port);
        consumer.Assign(_at);
        Assert.Equal(["a", "b"], await consumer.TakeAsync(2));
        Assert.Equal(["b", "c", "d", "end"], await consumer.TakeUntilAsync("end"));
    }

    [Fact]
    public async Task Batch_delivers_the_records_before_an_unreadable_one()
    {
        await using var consumer = CreateWithUnreadableSecondRecord();
        var read = new List<int>();
        var error = await Assert.ThrowsAsync<RecordException>(async () =>
        {
            await foreach (var records in consumer.ReadBatchesAsync())
            {
                read.AddRange(records.Select(record => record.Value));
            }
        });
        Assert.Equal([1], read);
        Assert.Equal(1, error.Offset);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Commit_does_not_pass_an_unreadable_record(bool usesHandlers)
    {
        await using var consumer = CreateWithUnreadableSecondRecord();
        await Assert.ThrowsAsync<RecordException>(() =>
            usesHandlers ? consumer.HandleAsync((_, _) => default, 1) : consumer.ReadAsync().CountAsync().AsTask()
        );
        await consumer.CommitAsync();
        Assert.Equal(1, await consumer.GetCommittedOffsetAsync(_at));
    }

    [Fact]
    public async Task Commit_from_a_handler_does_not_pass_queued_records()
    {
        WrittenRecords.Write(_port, _at.Topic, 0, Enumerable.Range(0, 100).Select(n => $"{n}"));
        await using var consumer = Consumers.Create(_port, _at.Topic, options => options.EnableAutoCommit = false);
        consumer.Assign(_at);
        await Assert.ThrowsAsync<TimeoutException>(() =>
            consumer.HandleAsync(
                async (record, cancellationToken) =>
                {
                    if (record.Offset == 2)
                    {
                        await consumer.CommitAsync(cancellationToken);
                        throw new TimeoutException();
                    }
                },
                concurrency: 1
            )
        );
        Assert.Equal(2, await consumer.GetCommittedOffsetAsync(_at));
    }

    [Fact]
    public async Task Handler_that_returns_after_its_partition_was_moved_completes_nothing()
    {
        WrittenRecords.Write(_port, _at.Topic, 0, "slow", "fast");
        await using var consumer = Consumers.Create(_port);
        consumer.Assign(_at);
        var moved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var handling = consumer.HandleAsync(
            async (record, _) =>
            {
                if (record.Value == "slow")
                {
                    consumer.Assign();
                    consumer.Assign(new TopicPartition(WriteToAnotherTopic(), 0));
                    await moved.Task;
                }
                else if (record.Value == "other")
                {
                    moved.SetResult();
                }
            },
            concurrency: 2
        );
        await moved.Task.WaitAsync(Consumers.Limit);
        await consumer.DisposeAsync();
        await handling;

        string WriteToAnotherTopic()
        {
            var topic = brokers.NewTopic(BrokerKind.Barnabas);
            WrittenRecords.Write(_port, topic, 0, "other");
            return topic;
        }
    }

    [Fact]
    public async Task Overdue_revocation_does_not_take_a_partition_that_was_lost_and_assigned_again()
    {
        WrittenRecords.Write(_port, _at.Topic, 0, "a");
        await using var consumer = Consumers.Create(_port, _at.Topic, options => options.EnableAutoCommit = false);
        consumer.Assign(_at);
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await foreach (var _ in consumer.ReadAsync())
        {
            // What a member does when its session expires while a revocation waits for the current record.
            await consumer.Core.CallAsync(() =>
            {
                consumer.Core.Revoke([_at], released.SetResult);
                consumer.Core.Lose([_at]);
                consumer.Core.Assign([_at]);
                return true;
            });
            break;
        }

        await released.Task.WaitAsync(Consumers.Limit);
        Assert.Equal([_at], consumer.Assignment);
        Assert.Equal(["a"], await consumer.TakeAsync(1));
    }

    [Fact]
    public async Task Retried_periodic_commit_does_not_overwrite_a_newer_one()
    {
        WrittenRecords.Write(_port, _at.Topic, 0, "a", "b", "c");
        using var proxy = new ProtocolProxy(_port);
        var offsets = new System.Collections.Concurrent.ConcurrentQueue<string>();
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.OffsetCommit)
            {
                var offset = exchange.GetRequest<OffsetCommitRequest>().Topics[0].Partitions[0].CommittedOffset;
                if (offset == 1 && !offsets.Contains("2"))
                {
                    exchange.Fail(ErrorCode.CoordinatorLoadInProgress);
                }

                offsets.Enqueue($"{offset}");
            }
        };
        await using var consumer = Consumers.Create(proxy.Port, _at.Topic, options => options.AutoCommitIntervalMs = 10);
        consumer.Assign(_at);
        await consumer.TakeAsync(2);
        offsets.WaitFor("1");
        await consumer.CommitAsync();

        // The next periodic commit starts only after the previous one has ended.
        await consumer.TakeAsync(1);
        consumer.Seek(_at, 3);
        offsets.WaitFor("3");
        Assert.DoesNotContain("1", offsets.SkipWhile(offset => offset != "2"));
    }

    [Theory]
    [InlineData(ErrorCode.RebalanceInProgress)]
    [InlineData(ErrorCode.CoordinatorLoadInProgress)]
    public async Task Overlapping_commits_are_stored_in_the_order_of_their_calls(ErrorCode firstError)
    {
        using var proxy = new ProtocolProxy(_port);
        var commits = 0;
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.OffsetCommit && Interlocked.Increment(ref commits) == 1)
            {
                exchange.Fail(firstError);
            }
        };
        await using var consumer = Consumers.Create(proxy.Port, _at.Topic);
        await consumer.GetCommittedOffsetAsync(_at);
        await Task.WhenAll(consumer.CommitAsync([new(_at, 9)]), consumer.CommitAsync([new(_at, 14)]));
        Assert.Equal(14, await consumer.GetCommittedOffsetAsync(_at));
    }

    private Consumer<string, int> CreateWithUnreadableSecondRecord()
    {
        WrittenRecords.Write(_port, _at.Topic, 0, "1", "x", "3");
        var consumer = new Consumer<string, int>(Consumers.CreateOptions(_port, _at.Topic), Serdes.For<string>(), new Hosting.NumberText());
        consumer.Assign(_at);
        return consumer;
    }
}
