using System.Collections.Concurrent;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests a batch that keeps failing without a dead-letter topic.</summary>
[Collection(BrokersCollection.Name)]
public sealed class FailingBatchTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas, partitions: 2);

    [Fact]
    public async Task Only_its_partition_waits_and_stays_uncommitted_and_degraded()
    {
        WrittenRecords.Write(_port, _topic, 0, "poison", "a");
        WrittenRecords.Write(_port, _topic, 1, "b");
        var handled = new ConcurrentQueue<string>();
        var host = await Hosts.StartAsync(_port, (_, barnabas) =>
            barnabas.AddBatchConsumer<string?, string>(_topic, _topic, HandleAsync, options =>
                (options.MaxAttempts, options.MinRetryDelayMs, options.MaxBatchWait) = (1, 60_000, TimeSpan.FromMilliseconds(10))
            )
        );
        Polling.Until(() => handled.Contains("b"));
        WrittenRecords.Write(_port, _topic, 1, "c");
        Polling.Until(() => handled.Contains("c"));
        var health = await host.Services.GetRequiredService<BarnabasHealthCheck>().CheckHealthAsync(new HealthCheckContext());
        await Hosts.StopAsync(host);
        Assert.Contains($"stuck in {_topic}-0 at offset 0", health.Description);
        Assert.Equal(["b", "c"], handled);
        Assert.Equal(0, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic));

        ValueTask HandleAsync(IReadOnlyList<ConsumeRecord<string?, string>> records, CancellationToken cancellationToken)
        {
            Assert.DoesNotContain(records, record => record.Value == "poison");
            records.ToList().ForEach(record => handled.Enqueue(record.Value));
            return default;
        }
    }
}
