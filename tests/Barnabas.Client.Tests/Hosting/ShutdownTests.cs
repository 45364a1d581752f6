using System.Collections.Concurrent;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Extensions.Hosting.Consuming;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests what hosted consumers finish when their host stops. The simulator's model covers the combinations.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ShutdownTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas);

    [Fact]
    public async Task Rebalance_reports_the_handled_records_that_it_repeats()
    {
        await KeyedRecords.WriteAsync(_port, _topic, 0, ["failing", "a", "b"]);
        var (handled, warnings) = (new ConcurrentQueue<long>(), new ConcurrentQueue<string>());
        await using var first = Consumers.Create(_port, _topic, options => options.OnWarning = warnings.Enqueue);
        first.Subscribe(_topic);
        _ = first.HandleAsync(
            (record, _) =>
            {
                handled.Enqueue(record.Key == "failing" ? throw new InvalidDataException() : record.Offset);
                return default;
            },
            concurrency: 2,
            (_, _, _) => new(TimeSpan.FromHours(1))
        );
        Polling.Until(() => handled.Count == 2);
        await using var second = Consumers.Create(_port, _topic);
        second.Subscribe(_topic);
        _ = second.HandleAsync((_, _) => default, concurrency: 1);
        warnings.WaitFor($"{_topic}-0: 2 handled records will be delivered again, because a rebalance");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Records_of_a_busy_key_before_a_handled_record_are_finished_if_time_remains(bool hasTime)
    {
        await KeyedRecords.WriteAsync(_port, _topic, 0, ["hot", "hot", "hot", "other", "hot"]);
        var (handled, warnings) = (new ConcurrentQueue<long>(), new ConcurrentQueue<string>());
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var host = await Hosts.StartAsync(_port, (_, barnabas) =>
            barnabas.AddConsumer<string, string>(_topic, _topic, HandleAsync, Configure)
        );
        Polling.Until(() => handled.Contains(3));
        var consumer = host.Services.GetServices<IHostedService>().OfType<HostedConsumer>().Single().Loops[0].Consumer;
        Polling.Until(() => consumer.IsReaderWaiting);
        var stopping = Hosts.StopAsync(host);

        // The read loop ends after the drain has begun.
        Polling.Until(() => !consumer.IsReaderWaiting);
        released.SetResult();
        await stopping;
        Assert.Equal(hasTime ? [3, 0, 1, 2] : [3, 0], handled);
        Assert.Equal(hasTime ? 4 : 1, await Hosts.GetCommittedOffsetAsync(_port, _topic, _topic));
        Assert.Equal(!hasTime, warnings.Any(warning => warning.StartsWith($"{_topic}-0: 1 handled records will be delivered again")));

        async ValueTask HandleAsync(ConsumeRecord<string, string> record, CancellationToken cancellationToken)
        {
            await (record.Key == "hot" ? released.Task : Task.CompletedTask);
            handled.Enqueue(record.Offset);
        }

        void Configure(HandlingOptions options) =>
            (options.DrainTimeout, options.Consumer.OnWarning) = (hasTime ? Polling.Limit : TimeSpan.Zero, warnings.Enqueue);
    }

    [Theory]
    [InlineData(5000, 4000)]
    [InlineData(-1, long.MaxValue / TimeSpan.TicksPerMillisecond)]
    public async Task Drain_ends_before_the_shutdown_timeout_of_the_host(int timeoutMs, long drainMs)
    {
        HandlingOptions? handling = null;
        var host = await Hosts.StartAsync(_port, (services, barnabas) =>
        {
            barnabas.AddConsumer<string, string>(_topic, _topic, (_, _) => default, options => handling = options);
            services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(timeoutMs));
        });
        await Hosts.StopAsync(host);
        Assert.Equal(drainMs, (long)handling!.DrainTimeout!.Value.TotalMilliseconds);
    }
}
