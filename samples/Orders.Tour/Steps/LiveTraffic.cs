using Barnabas.Client;
using Orders.Tour.Hosting;

namespace Orders.Tour.Steps;

/// <summary>Keeps the shop running, so that the web console has records, rates and groups to show.</summary>
internal static class LiveTraffic
{
    public static Task RunAsync(string servers, int firstNumber, CancellationToken cancellationToken) =>
        BackgroundWork.RunDuringAsync(
            work: stop =>
                Task.WhenAll(KeyedOrders.BillAsync(servers, _ => { }, stop), WorkQueue.RunWorkersAsync(servers, (_, _) => { }, stop)),
            during: token => PlaceOrdersAsync(servers, firstNumber, token),
            cancellationToken
        );

    private static async Task PlaceOrdersAsync(string servers, int firstNumber, CancellationToken cancellationToken)
    {
        var options = new ProducerOptions { BootstrapServers = servers, OnWarning = Narrator.Warn };
        await using var producer = new Producer<string, Order>(options, values: Order.Serde);
        for (var number = firstNumber; ; number++)
        {
            var order = Order.Create(number);
            var name = $"order-{number}";
            await producer.SendAsync(KeyedOrders.Topic, order.Customer, order, cancellationToken);
            await producer.SendAsync(
                new(DelayedCancellation.ScheduleTopic, name, order) { Delay = TimeSpan.FromSeconds(30) },
                cancellationToken
            );

            // Nine of ten orders are paid.
            if (Random.Shared.Next(10) > 0)
            {
                await producer.CancelAsync(DelayedCancellation.ScheduleTopic, name, cancellationToken);
                await producer.SendAsync(WorkQueue.Topic, name, order, cancellationToken);
            }

            await Task.Delay(Random.Shared.Next(20, 180), cancellationToken);
        }
    }
}
