using System.Collections.Concurrent;
using Barnabas.Client.Tests.Hosting;
using Barnabas.Client.Tests.Sharing;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Tests what happens to a record that is in progress when its consumer stops.</summary>
[Collection(BrokersCollection.Name)]
public sealed class InterruptedRecordTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas);
    private readonly ConcurrentQueue<string> _warnings = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously),
        _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory, InlineData("records"), InlineData("batches"), InlineData("handlers")]
    public async Task Record_that_outlasts_the_disposal_is_reported(string mode)
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "slow");
        await using var consumer = Subscribe(options => options.DisposeTimeoutMs = 200);
        _ = mode switch
        {
            "records" => consumer.ReadAsync().Select(async (record, _, _) => await ProcessAsync(record)).CountAsync().AsTask(),
            "batches" => consumer
                .ReadBatchesAsync(1, TimeSpan.Zero)
                .Select(async (batch, _, _) => await ProcessAsync(batch[0]))
                .CountAsync()
                .AsTask(),
            _ => consumer.HandleAsync(async (record, _) => await ProcessAsync(record), concurrency: 1),
        };
        await _started.Task.WaitAsync(Polling.Limit);

        await consumer.DisposeAsync();

        Assert.Contains(_warnings, warning =>
            warning.StartsWith($"{_topic}-0: the record at offset 1 ") && warning.Contains("DisposeTimeout")
        );
        _released.SetResult();
    }

    [Fact]
    public async Task Share_record_that_outlasts_the_disposal_is_reported()
    {
        await using var queue = await WorkQueue.CreateAsync(_port, ["a", "slow"]);
        await using var consumer = queue.Subscribe(options => options.DisposeTimeoutMs = 200);
        _ = consumer.ReadAsync().Select(async (record, _, _) => await ProcessAsync(record)).CountAsync().AsTask();
        await _started.Task.WaitAsync(Polling.Limit);

        await consumer.DisposeAsync();

        Assert.Contains(queue.Warnings, warning => warning.StartsWith($"{queue.Partition}: the record at offset 1 "));
        _released.SetResult();
    }

    [Fact]
    public async Task Record_that_outlasts_a_rebalance_is_reported()
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "slow");
        await using var first = new Reader(
            new Consumer<string, string>(
                new(BrokersFixture.CreateSettings(_port) with { OnWarning = _warnings.Enqueue }),
                Reader.Member(_topic, change: member => member with { RebalanceTimeoutMs = 1000 })
            ),
            async record => await ProcessAsync(record)
        );
        first.Consumer.Subscribe(_topic);
        await _started.Task.WaitAsync(Polling.Limit);

        await using var second = new Reader(Consumers.Create(_port, _topic));
        second.Consumer.Subscribe(_topic);

        _warnings.WaitFor($"{_topic}-0: the record at offset 1 ");
        _released.SetResult();
    }

    [Fact]
    public async Task Record_that_ends_during_the_disposal_is_committed_without_a_warning()
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "slow", "b");
        var reader = new Reader(Subscribe(), async record => await ProcessAsync(record));
        await _started.Task.WaitAsync(Polling.Limit);

        var disposed = reader.DisposeAsync();
        _released.SetResult();
        await disposed;

        Assert.Equal(reader.Handled.Count, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic));
        Assert.Empty(_warnings);
    }

    [Theory, InlineData(false, 2), InlineData(true, 1)]
    public async Task Stop_token_ends_the_loop_after_its_record_which_is_committed_unless_the_loop_breaks(bool breaks, long committed)
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "last", "b");
        using var stop = new CancellationTokenSource(Polling.Limit);
        await using (var consumer = Subscribe())
        {
            await foreach (var record in consumer.ReadUntilAsync(stop.Token))
            {
                await (record.Value == "last" ? stop.CancelAsync() : Task.CompletedTask);
                if (breaks && stop.IsCancellationRequested)
                {
                    break;
                }
            }
        }

        Assert.Equal(committed, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic));
        Assert.Empty(_warnings);
    }

    private Consumer<string, string> Subscribe(Action<ConsumerOptions>? configure = null)
    {
        var consumer = Consumers.Create(_port, _topic, options =>
        {
            options.OnWarning = _warnings.Enqueue;
            configure?.Invoke(options);
        });
        consumer.Subscribe(_topic);
        return consumer;
    }

    private async Task<bool> ProcessAsync(ConsumeRecord<string, string> record)
    {
        if (record.Value == "slow")
        {
            _started.TrySetResult();
            await _released.Task;
        }

        return true;
    }
}
