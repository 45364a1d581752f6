using System.Collections.Concurrent;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Orders.Tour.Hosting;
using static Barnabas.Client.LocalTransactionOutcome;

namespace Orders.Tour.Steps;

/// <summary>Step 3: the broker holds a record, and delivers it only if the sender's local transaction commits.</summary>
internal static class HalfMessages
{
    private const string ScheduleTopic = "payments.held";
    private const string CheckTopic = "payments.checks";
    private const string Target = "payments";

    public static async Task RunAsync(string servers, CancellationToken cancellationToken)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = servers });
        var schedule = new ScheduleTopic(ScheduleTopic, Target) { CheckTopic = CheckTopic, CheckAfter = TimeSpan.FromSeconds(1) };
        await admin.Schedules.CreateAsync(schedule, cancellationToken);

        // This dictionary stands for a database table, in which each local transaction stores the ID of its half message.
        var outcomes = new ConcurrentDictionary<string, LocalTransactionOutcome>();
        await using var producer = new Producer<string, Order>(new ProducerOptions { BootstrapServers = servers }, values: Order.Serde);

        Narrator.Say("The broker holds each payment record until the shop's local transaction has an outcome.");
        await PayAsync(Order.Create(3), id => outcomes.GetOrAdd(id, Commit));
        Narrator.Say("Order 3: the transaction commits.");
        await PayAsync(Order.Create(4), id => outcomes.GetOrAdd(id, Rollback));
        Narrator.Say("Order 4: the card is declined, so the transaction rolls back.");
        await PayAsync(Order.Create(5), id =>
        {
            outcomes.TryAdd(id, Commit);
            return Unknown;
        });
        Narrator.Say("Order 5: the transaction commits, but the shop sends no outcome, as after a crash. A checker looks the outcome up.");

        await BackgroundWork.RunDuringAsync(
            work: CheckAsync,
            during: token => DelayedCancellation.WaitUntilReleasedAsync(admin, ScheduleTopic, token),
            cancellationToken
        );
        var payments = await TopicReader.ReadAllAsync(servers, Target, cancellationToken);
        TourException.ThrowIfDifferent("the paid orders", [3, 5], payments.Select(order => order.Number));
        Narrator.Say($"The topic \"{Target}\" received orders 3 and 5, but not order 4.");

        Task PayAsync(Order order, Func<string, LocalTransactionOutcome> transaction) =>
            producer.SendWithLocalTransactionAsync(
                new(ScheduleTopic, order.Customer, order),
                (id, _) => Task.FromResult(transaction(id)),
                cancellationToken
            );

        async Task CheckAsync(CancellationToken stop)
        {
            var options = new ConsumerOptions
            {
                BootstrapServers = servers,
                GroupId = "payment-checkers",
                OffsetReset = OffsetReset.Earliest,
            };
            await using var checks = new Consumer<string, Order>(options, values: Order.Serde);
            checks.Subscribe(CheckTopic);

            // A checker stores the rollback of an unknown ID, so that a slow transaction cannot commit afterwards.
            await checks.ResolveChecksAsync(
                producer,
                (check, _) => Task.FromResult(outcomes.GetOrAdd(check.Id, Rollback)),
                cancellationToken: stop
            );
        }
    }
}
