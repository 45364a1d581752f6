using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>
/// Checks that sending does not allocate per record. A telemetry listener adds a span to every record in the process, so these tests must
/// be in the collection of the telemetry tests.
/// </summary>
[Collection(BrokersCollection.Name)]
public sealed class AllocationTests(BrokersFixture brokers)
{
    [Fact]
    public async Task Send_does_not_allocate_per_record()
    {
        const int count = 100_000;
        var topic = brokers.NewTopic(BrokerKind.Barnabas, partitions: 4);
        await using var producer = new Producer<long, ReadOnlyMemory<byte>>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Port(BrokerKind.Barnabas)}" }
        );
        await producer.SendAsync(topic, 0, new byte[100]);
        long Send()
        {
            var value = new byte[100];
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < count; i++)
            {
                _ = producer.SendAsync(topic, i, value);
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Send();
        await producer.FlushAsync();

        // The remaining allocations are per batch and per request.
        Assert.InRange((double)Send() / count, 0, 4);
    }

    [Fact]
    public async Task Delayed_send_does_not_allocate_per_record()
    {
        const int count = 20_000;
        await using var broker = await ScheduleBroker.StartAsync(partitions: 2);
        await using var producer = broker.CreateProducer();
        var record = new ProduceRecord<string?, string?>(ScheduleBroker.Schedule, null, new string('v', 50))
        {
            Id = "name",
            Delay = TimeSpan.FromMinutes(1),
            Headers = [new("own", [1])],
        };
        await producer.SendAsync(record);
        long Send()
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < count; i++)
            {
                _ = producer.SendAsync(record);
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Send();
        await producer.FlushAsync().WaitAsync(Polling.Limit);

        // The smallest object has 24 bytes. The remaining allocations are per batch and per request.
        Assert.InRange((double)Send() / count, 0, 16);
    }
}
