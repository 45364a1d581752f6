using Barnabas.Shared;
using Confluent.Kafka;

namespace Barnabas.Conformance.Clusters;

/// <summary>
/// Owned by a test: writes 0, 1, 2, … under a hundred keys, idempotent, while leaders change. Not by kcat, whose librdkafka may be one that stays
/// with an old leader (docs/operate/troubleshooting.md).
/// </summary>
internal sealed class NumberWriter(string bootstrap, string topic) : IDisposable
{
    public const int KeyCount = 100;

    private readonly IProducer<string, string> _producer = new ProducerBuilder<string, string>(new ProducerConfig
    {
        BootstrapServers = bootstrap, EnableIdempotence = true, LingerMs = 1, QueueBufferingMaxMessages = int.MaxValue,
    }).SetLogHandler((_, _) => { }).Build();

    /// <summary>How many were sent.</summary>
    public int Count { get; private set; }

    /// <summary>Sends so many more.</summary>
    public void Send(int records)
    {
        for (var end = Count + records; Count < end; Count++)
        {
            _producer.Produce(topic, new() { Key = $"{Count % KeyCount}", Value = $"{Count}" });
        }
    }

    /// <summary>Sends so many more, and waits for the answers to all.</summary>
    public void Write(int records)
    {
        Send(records);
        Assert.Equal(0, _producer.Flush(Patiently.Limit));
    }

    public void Dispose() => _producer.Dispose();
}
