using Barnabas.Client;
using Confluent.Kafka;

namespace Barnabas.Compare.Workloads.DotNet;

/// <summary>A producer under test, which is idempotent and uses acks=all.</summary>
internal interface IBenchProducer : IAsyncDisposable
{
    /// <summary>Sends a record without waiting for the acknowledgement.</summary>
    void Send(string topic, byte[] value);

    /// <summary>Sends a record and waits for the acknowledgement.</summary>
    Task SendAsync(string topic, byte[] value);

    Task FlushAsync();
}

internal sealed class BarnabasBenchProducer(string broker) : IBenchProducer
{
    private readonly Producer<byte[]?, byte[]?> _producer = new(ProducerOptions.FromProperties([new("bootstrap.servers", broker)]));

    public void Send(string topic, byte[] value) => _ = _producer.SendAsync(topic, null, value);

    public async Task SendAsync(string topic, byte[] value) => await _producer.SendAsync(topic, null, value);

    public Task FlushAsync() => _producer.FlushAsync();

    public ValueTask DisposeAsync() => _producer.DisposeAsync();
}

internal sealed class ConfluentBenchProducer(ClientConfig config) : IBenchProducer
{
    private readonly Confluent.Kafka.IProducer<Null, byte[]> _producer = new ProducerBuilder<Null, byte[]>(
        new ProducerConfig(config) { EnableIdempotence = true }
    ).Build();

    /// <summary>The library throws when its queue is full. Exceptions are expensive, so wait 10 ms before retrying.</summary>
    public void Send(string topic, byte[] value)
    {
        while (true)
        {
            try
            {
                _producer.Produce(topic, new Message<Null, byte[]> { Value = value });
                return;
            }
            catch (ProduceException<Null, byte[]> error) when (error.Error.Code == ErrorCode.Local_QueueFull)
            {
                Thread.Sleep(10);
            }
        }
    }

    public Task SendAsync(string topic, byte[] value) => _producer.ProduceAsync(topic, new Message<Null, byte[]> { Value = value });

    public Task FlushAsync()
    {
        _producer.Flush(Timeout.InfiniteTimeSpan);
        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        _producer.Dispose();
        return ValueTask.CompletedTask;
    }
}
