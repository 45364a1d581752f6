using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Tests the producer's interface, disposal and record formatting.</summary>
public sealed class ProducerApiTests
{
    [Fact]
    public async Task Disposal_keeps_the_callers_exception_and_reports_lost_records()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.InvalidRecord });
        var warnings = new List<string>();

        await Assert.ThrowsAsync<FormatException>(async () =>
        {
            await using var producer = new Producer<string, string>(
                new() { BootstrapServers = broker.BootstrapServers, OnWarning = warnings.Add }
            );
            _ = producer.SendAsync("orders", "key", "lost");
            throw new FormatException();
        });

        Assert.Contains(warnings, warning =>
            warning.Contains("1 records that were not awaited were not written", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Service_provider_disposes_producer_and_admin_synchronously()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var services = new ServiceCollection()
            .AddSingleton<IProducer<string, string>>(_ => new Producer<string, string>(
                new() { BootstrapServers = broker.BootstrapServers, LingerMs = 60_000 }
            ))
            .AddSingleton(_ => Admins.To(broker.Port))
            .BuildServiceProvider();
        await services.GetRequiredService<Admin>().Topics.CreateAsync(new Client.Administering.NewTopic("orders"));
        _ = services.GetRequiredService<IProducer<string, string>>().SendAsync("orders", "key", "queued");

        services.Dispose();

        Assert.Equal("queued", Assert.Single(TopicReader.ReadAll(broker.Port, "orders")).Value);
    }

    [Fact]
    public async Task Transactions_work_through_the_interfaces()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using IProducer<string, string> producer = new Producer<string, string>(
            new() { BootstrapServers = broker.BootstrapServers, TransactionalId = "t" }
        );

        await using var transaction = await producer.BeginTransactionAsync();
        var metadata = await producer.SendAsync("orders", "key", "value");
        await transaction.CommitAsync();

        Assert.Equal("orders-0@0", $"{metadata}");
        Assert.Single(TopicReader.ReadCommitted(broker.Port, "orders"));
    }

    [Fact]
    public void Records_and_exceptions_can_be_created_and_printed()
    {
        var record = new ProduceRecord<string?, byte[]>("orders", null, new byte[3]) { Partition = 2, Headers = [new("trace", [1])] };

        Assert.Equal("orders-2: key=null, value=3 bytes, headers=[trace]", $"{record}");
        Assert.Equal($"t: key=1.5, value={new string('x', 100)}…", $"{new ProduceRecord<double, string>("t", 1.5, new string('x', 101))}");
        Assert.True(new BarnabasException(ErrorCode.RequestTimedOut, "too late").IsRetriable);
        Assert.Equal("orders: exists", new AdminException([new("orders", ErrorCode.TopicAlreadyExists, "exists")]).Message);
        Assert.Throws<ArgumentException>(() => new AdminException([]));
    }
}
