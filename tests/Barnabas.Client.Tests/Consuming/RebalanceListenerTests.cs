using System.Collections.Concurrent;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Hosting;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Tests a rebalance listener that fails to load the offset to which it seeks.</summary>
[Collection(BrokersCollection.Name)]
public sealed class RebalanceListenerTests(BrokersFixture brokers) : IRebalanceListener
{
    private readonly ConcurrentQueue<string> _calls = new();
    private Consumer<string, string> _consumer = null!;
    private Func<TopicPartition, long> _loadOffset = null!;
    private Task _revocation = Task.CompletedTask;

    [Fact]
    public async Task Listener_is_called_again_for_the_partitions_without_a_position()
    {
        _loadOffset = partition => partition.Partition == 1 && _calls.Count < 3 ? throw new IOException() : 1;
        await using var consumer = Assign(callTimeoutMs: int.MaxValue);
        Assert.Equal(["b", "b"], await consumer.TakeAsync(2));
        Assert.Equal(["0 1", "1", "1"], _calls);
    }

    [Fact]
    public async Task Lasting_failure_ends_the_read_loop_and_the_next_loop_calls_the_listener_again()
    {
        _loadOffset = _ => throw new IOException();
        await using var consumer = Assign(callTimeoutMs: 1);
        Assert.IsType<IOException>((await Assert.ThrowsAsync<BarnabasException>(() => consumer.TakeAsync(1))).InnerException);
        _loadOffset = _ => 1;
        Assert.Equal(["b", "b"], await consumer.TakeAsync(2));
    }

    [Fact]
    public async Task Listener_calls_do_not_overlap()
    {
        var release = new TaskCompletionSource<long>();
        _loadOffset = _ => release.Task.Result;
        await using var consumer = Assign(callTimeoutMs: int.MaxValue);
        Polling.Until(() => !_calls.IsEmpty);
        consumer.Assign([.. consumer.Assignment]);
        await consumer.GetEndOffsetAsync(consumer.Assignment.First());
        var overlapping = _calls.Count - 1;
        release.SetResult(0);
        Assert.Equal(0, overlapping);
        Polling.Until(() => _calls.Count == 2);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Disposal_revokes_and_leaves_the_group_while_the_listener_is_blocked()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        var release = new TaskCompletionSource<long>();
        _loadOffset = _ => release.Task.Result;
        _consumer = Consumers.Create(port, topic, options => (options.RebalanceListener, options.DisposeTimeoutMs) = (this, 20_000));
        _consumer.Subscribe(topic);
        await using (new Reader(_consumer))
        {
            Polling.Until(() => !_calls.IsEmpty);
        }

        string[] calls = [.. _calls];
        release.SetResult(0);
        Assert.Equal(["0", "revoked"], calls);
        await using var admin = Admins.To(port);
        Assert.Empty((await admin.Groups.DescribeAsync(topic)).Members);
    }

    [Fact]
    public async Task Disposal_waits_for_a_running_call_of_the_listener()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        var release = new TaskCompletionSource<long>();
        _loadOffset = _ => release.Task.Result;
        _consumer = Consumers.Create(port, topic, options => (options.RebalanceListener, options.DisposeTimeoutMs) = (this, 600_000));
        _consumer.Subscribe(topic);
        var reader = new Reader(_consumer);
        Polling.Until(() => !_calls.IsEmpty);

        var disposal = reader.DisposeAsync().AsTask();
        await Task.WhenAny(disposal, Task.Delay(1000));
        _calls.Enqueue("released");
        release.SetResult(0);
        await disposal;

        Assert.Equal(["0", "released", "revoked"], _calls);
    }

    [Fact]
    public async Task Listener_can_commit_in_a_revocation_that_began_before_the_disposal()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        var release = new TaskCompletionSource();
        (_loadOffset, _revocation) = (_ => 0, release.Task);
        _consumer = Consumers.Create(port, topic, options => (options.RebalanceListener, options.DisposeTimeoutMs) = (this, 600_000));
        _consumer.Subscribe(topic);
        var reader = new Reader(_consumer);
        Polling.Until(() => !_calls.IsEmpty);
        _consumer.Subscribe($"{topic}-absent");
        Polling.Until(() => _calls.Contains("revoked"));

        var disposal = reader.DisposeAsync().AsTask();
        await _consumer.CommitAsync(new Dictionary<TopicPartition, long> { [new(topic, 0)] = 7 });
        release.SetResult();
        await disposal;

        Assert.Equal(7, await Hosts.GetCommittedOffsetAsync(port, topic, topic));
        Assert.Equal(["0", "revoked"], _calls);
    }

    [Fact]
    public async Task Hosted_consumer_reads_although_its_listener_fails()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        WrittenRecords.Write(port, topic, 0, "a");
        _loadOffset = _ => throw new IOException();
        var host = await Hosts.StartAsync(port, (_, barnabas) => barnabas.AddConsumer<string, string>(
                topic,
                topic,
                (record, _) =>
                {
                    _calls.Enqueue(record.Value);
                    return ValueTask.CompletedTask;
                },
                options => options.Consumer.RebalanceListener = this
            ));
        Polling.Until(() => _calls.Count > 1);
        await Hosts.StopAsync(host);
        Assert.Equal(["0", "a", "revoked"], _calls);
    }

    ValueTask IRebalanceListener.RevokedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        _calls.Enqueue("revoked");
        return new(_revocation);
    }

    ValueTask IRebalanceListener.AssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        _calls.Enqueue(string.Join(' ', partitions.Select(partition => partition.Partition)));
        foreach (var partition in partitions)
        {
            _consumer.Seek(partition, _loadOffset(partition));
        }

        return default;
    }

    private Consumer<string, string> Assign(int callTimeoutMs)
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas, partitions: 2));
        WrittenRecords.Write(port, topic, 0, "a", "b");
        WrittenRecords.Write(port, topic, 1, "a", "b");
        _consumer = Consumers.Create(port, configure: options =>
            (options.RebalanceListener, options.CallTimeoutMs) = (this, callTimeoutMs)
        );
        _consumer.Assign(new(topic, 0), new(topic, 1));
        return _consumer;
    }
}
