using Barnabas.Client;
using Barnabas.Client.Administering;
using Orders.Tour.Hosting;

namespace Orders.Tour.Steps;

/// <summary>Step 1: records with the same key are handled in order, and records with different keys are handled concurrently.</summary>
internal static class KeyedOrders
{
    public const string Topic = "orders";

    public static async Task RunAsync(string servers, OrderLedger ledger, CancellationToken cancellationToken)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = servers });
        await admin.Topics.CreateAsync(new NewTopic(Topic) { Partitions = 6, ReplicationFactor = 3 }, cancellationToken);

        Narrator.Say("Four customers place 16 orders. The customer is the key, and each of 16 handlers takes a random time.");
        await using var producer = new Producer<string, Order>(new ProducerOptions { BootstrapServers = servers }, values: Order.Serde);
        for (var number = 1; number <= 16; number++)
        {
            var order = Order.Create(number, customerCount: 4);
            await producer.SendAsync(Topic, order.Customer, order, cancellationToken);
            ledger.Acknowledged.Enqueue(order);
        }

        await BackgroundWork.RunDuringAsync(
            work: stop => BillAsync(servers, ledger.Handled.Enqueue, stop),
            during: ledger.WaitUntilHandledAsync,
            cancellationToken
        );
        Narrator.Say($"The handlers finished in this sequence: {string.Join(' ', ledger.Handled.Select(order => order.Number))}");
        ledger.VerifyHandled();
        var customers = ledger
            .Handled.GroupBy(order => order.Customer, order => order.Number)
            .Select(numbers => $"{numbers.Key} {string.Join(' ', numbers)}");
        Narrator.Say($"Each customer's orders stayed in order: {string.Join(", ", customers.Order())}");
    }

    /// <summary>Handles orders as a member of the consumer group "billing" until it is canceled.</summary>
    public static async Task BillAsync(string servers, Action<Order> onBilled, CancellationToken cancellationToken)
    {
        var options = new ConsumerOptions
        {
            BootstrapServers = servers,
            GroupId = "billing",
            OffsetReset = OffsetReset.Earliest,
            OnWarning = Narrator.Warn,
        };
        await using var consumer = new Consumer<string, Order>(options, values: Order.Serde);
        consumer.Subscribe(Topic);
        await consumer.HandleAsync(
            async (record, token) =>
            {
                await Task.Delay(Random.Shared.Next(5, 60), token); // The work.
                onBilled(record.Value);
            },
            concurrency: 16,
            cancellationToken
        );
    }
}
