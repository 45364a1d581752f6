using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Messages;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests what a host's health check and log report.</summary>
[Collection(BrokersCollection.Name)]
public sealed class HealthTests(BrokersFixture brokers) : ILoggerProvider, ILogger
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas);
    private readonly ConcurrentQueue<string> _log = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Unhealthy_without_a_broker_and_the_reconnect_is_logged(bool hasConsumer)
    {
        var isDown = false;
        using var proxy = new ProtocolProxy(_port) { Intercept = exchange => exchange.ClosesConnection = Volatile.Read(ref isDown) };
        using var host = await StartAsync(proxy.Port, barnabas =>
            _ = hasConsumer
                ? barnabas.AddConsumer<string, string>(_topic, _topic, (_, _) => default)
                : barnabas.AddProducer<string, string>()
        );
        await WaitForAsync(host, HealthStatus.Healthy);
        Volatile.Write(ref isDown, true);
        Assert.Contains("No broker responds", await WaitForAsync(host, HealthStatus.Unhealthy));
        Volatile.Write(ref isDown, false);
        await WaitForAsync(host, HealthStatus.Healthy);
        _log.WaitFor($"Reconnected to 127.0.0.1:{proxy.Port}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Degraded_while_a_record_keeps_failing(bool usesBatches)
    {
        WrittenRecords.Write(_port, _topic, 0, "a");
        var isBroken = true;
        ValueTask Handle() => Volatile.Read(ref isBroken) ? throw new InvalidOperationException("database is down") : default;
        void Configure(HandlingOptions options) => (options.MaxRetryDelayMs, options.MaxBatchSize) = (5, 1);
        using var host = await StartAsync(_port, barnabas =>
            _ = usesBatches
                ? barnabas.AddBatchConsumer<string, string>(_topic, _topic, (_, _) => Handle(), Configure)
                : barnabas.AddConsumer<string, string>(_topic, _topic, (_, _) => Handle(), Configure)
        );
        Assert.Matches($"stuck in {_topic}-0 at offset 0.*database is down", await WaitForAsync(host, HealthStatus.Degraded));
        Volatile.Write(ref isBroken, false);
        await WaitForAsync(host, HealthStatus.Healthy);
        await host.StopAsync();
        _log.WaitFor($"Group {_topic} assigned partitions {_topic}-0");
        _log.WaitFor($"Group {_topic} revoked partitions {_topic}-0");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Unhealthy_while_the_topic_is_denied_and_reading_resumes_afterwards()
    {
        WrittenRecords.Write(_port, _topic, 0, "a");
        using var proxy = new ProtocolProxy(_port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Fetch)
            {
                exchange.Fail(ErrorCode.TopicAuthorizationFailed);
            }
        };
        using var host = await StartAsync(proxy.Port, barnabas => barnabas.AddConsumer<string, string>(
                _topic,
                _topic,
                (record, _) =>
                {
                    _log.Enqueue($"handled {record}");
                    return default;
                },
                options => (options.MaxRetryDelayMs, options.Consumer.AutoCommitIntervalMs) = (20, 20)
            ));
        await WaitForAsync(host, HealthStatus.Unhealthy);
        _log.WaitFor("cannot read");
        proxy.Intercept = null;
        _log.WaitFor($"handled {_topic}-0@0");
        await WaitForAsync(host, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData(ApiKey.FindCoordinator, "coordinator of its group is unavailable")]
    [InlineData(ApiKey.SyncGroup, "coordinator of its group is unavailable")]
    [InlineData(ApiKey.OffsetCommit, "could not be committed")]
    [Trait("Category", "Slow")]
    public async Task Degraded_while_the_coordinator_is_unavailable(ApiKey api, string description)
    {
        await using var broker = await Consumers.StartBrokerAsync();
        await Hosts.WriteAsync(broker.Port, _topic, ("k", "v"));
        broker.Faults.Add(api, new RequestFault { Error = ErrorCode.CoordinatorNotAvailable }, int.MaxValue);
        using var host = await StartAsync(broker.Port, barnabas =>
            barnabas.AddConsumer<string, string>(_topic, _topic, (_, _) => default, options => options.Consumer.AutoCommitIntervalMs = 20)
        );
        Assert.Contains(description, await WaitForAsync(host, HealthStatus.Degraded));
        broker.Faults.Clear();
        await WaitForAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Healthy_while_a_join_waits_after_the_coordinator_has_moved()
    {
        var joins = 0;
        using var released = new ManualResetEventSlim();
        using var proxy = new ProtocolProxy(_port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.JoinGroup && Interlocked.Increment(ref joins) == 1)
            {
                exchange.Respond(new JoinGroupResponse { ErrorCode = ErrorCode.NotCoordinator });
            }
            else if (exchange.Api == ApiKey.JoinGroup)
            {
                released.Wait(Polling.Limit);
            }
        };
        using var host = await StartAsync(proxy.Port, barnabas => barnabas.AddConsumer<string, string>(_topic, _topic, (_, _) => default));
        Polling.Until(() => Volatile.Read(ref joins) == 2);

        // An outage is reported after the request timeout of one second.
        await Task.Delay(1200);
        await WaitForAsync(host, HealthStatus.Healthy);
        Assert.Equal(2, Volatile.Read(ref joins));
        released.Set();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Degraded_until_the_consumed_topic_exists(bool isShared)
    {
        await using var broker = await Consumers.StartBrokerAsync();
        using var host = await StartAsync(broker.Port, barnabas =>
            _ = isShared
                ? barnabas.AddShareConsumer<string, string>(_topic, _topic, (_, _) => default)
                : barnabas.AddConsumer<string, string>(
                    _topic,
                    _topic,
                    (_, _) => default,
                    options => options.Consumer.AllowAutoCreateTopics = false
                )
        );
        Assert.Contains($"Topic {_topic} does not exist", await WaitForAsync(host, HealthStatus.Degraded));
        BrokersFixture.CreateTopic(broker.Port, _topic);
        await WaitForAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task Degraded_while_hung_handlers_keep_the_consumer_out_of_its_group()
    {
        WrittenRecords.Write(_port, _topic, 0, "a");
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var host = await StartAsync(_port, barnabas =>
            barnabas.AddConsumer<string, string>(
                _topic,
                _topic,
                async (_, _) => await released.Task,
                options => (options.Concurrency, options.Consumer.MaxPollIntervalMs) = (1, 400)
            )
        );
        await Polling.Until(async () => (await WaitForAsync(host, HealthStatus.Degraded))!.Contains("has left its group"));
        released.SetResult();
        await WaitForAsync(host, HealthStatus.Healthy);
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => _log.Enqueue(formatter(state, exception));

    void IDisposable.Dispose() => _log.Clear();

    private static async Task<string?> WaitForAsync(IHost host, HealthStatus status)
    {
        HealthReportEntry? entry = null;
        await Polling.Until(
            () => entry?.Status == status,
            async () => entry = (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["barnabas"]
        );
        return entry!.Value.Description;
    }

    private Task<IHost> StartAsync(int port, Action<BarnabasBuilder> add) =>
        Hosts.StartAsync(
            port,
            (services, barnabas) =>
            {
                services.AddSingleton<ILoggerProvider>(this).AddHealthChecks().AddCheck<BarnabasHealthCheck>("barnabas");
                add(barnabas);
            },
            ("RequestTimeout", "00:00:01"),
            ("MaxBackoff", "00:00:00.1")
        );
}
