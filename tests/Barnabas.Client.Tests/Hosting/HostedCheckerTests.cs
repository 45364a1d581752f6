using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Messages;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using static Barnabas.Client.Tests.Support.ScheduleBroker;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests the checker that runs with the host.</summary>
public sealed class HostedCheckerTests
{
    [Fact]
    public async Task Earlier_checks_are_resolved_despite_failures_and_the_applications_producer_settings()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        await producer.SendAsync(Checks, "k", "not a check");
        await producer.SendAsync(new(Schedule, "k", "Commit") { Id = "a", Action = RecordAction.Hold });
        await producer.SendAsync(new(Schedule, "k", "Rollback") { Id = "b", Action = RecordAction.Hold });
        broker.Time.Advance(CheckAfter);
        Polling.Until(() => TopicReader.ReadAll(broker.Port, Checks).Count == 3);
        broker.Broker.Faults.Add(ApiKey.Produce, RequestFault.WithError(ErrorCode.TopicAuthorizationFailed));

        var calls = new ConcurrentQueue<string>();
        var host = await Hosts.StartAsync(
            broker.Port,
            (services, barnabas) =>
            {
                services.AddSingleton(calls);
                barnabas.AddTransactionChecker<string, string, Checker>("checkers", Checks, options => options.MinRetryDelayMs = 1);
            },
            ("Consumer:OffsetReset", "Latest"),
            ("Producer:acks", "1")
        );
        Polling.Until(() => broker.ReadSent().Count == 4);
        await Hosts.StopAsync(host);

        // The first call throws, and the outcome of the second is rejected.
        Assert.Equal(["a", "a", "a", "b"], calls);
        Assert.Equal(["Commit"], await broker.ReadDeliveredAsync());
        Assert.Empty(await broker.ListUnresolvedAsync());
    }

    [Fact]
    public async Task Checker_rejects_backoff()
    {
        await using var broker = await StartAsync(partitions: 0);
        var error = await Assert.ThrowsAsync<ArgumentException>(() =>
            Hosts.StartAsync(broker.Port, (_, barnabas) =>
                barnabas.AddTransactionChecker<string, string, Checker>("checkers", Checks, options => options.Backoff = new())
            )
        );
        Assert.Contains("cannot use Backoff", error.Message);
    }

    private sealed class Checker(ConcurrentQueue<string> calls) : ITransactionChecker<string, string>
    {
        public Task<LocalTransactionOutcome> CheckAsync(TransactionCheck<string, string> check, CancellationToken cancellationToken)
        {
            calls.Enqueue(check.Id);
            return calls.Count == 1
                ? throw new InvalidDataException("the database is down")
                : Task.FromResult(Enum.Parse<LocalTransactionOutcome>(check.Record.Value));
        }
    }
}
