using Barnabas.Client;
using Barnabas.Client.Administering;
using Orders.Tour.Hosting;

namespace Orders.Tour.Steps;

/// <summary>Step 2: the broker holds a record in a schedule topic until it is due, unless the producer withdraws it first.</summary>
internal static class DelayedCancellation
{
    public const string ScheduleTopic = "cancellations.later";
    private const string Target = "cancellations";

    public static async Task RunAsync(string servers, CancellationToken cancellationToken)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = servers });
        await admin.Schedules.CreateAsync(new ScheduleTopic(ScheduleTopic, Target), cancellationToken);

        await using var producer = new Producer<string, Order>(new ProducerOptions { BootstrapServers = servers }, values: Order.Serde);
        var (unpaid, paid) = (Order.Create(1), Order.Create(2));
        var delay = TimeSpan.FromSeconds(3);
        Narrator.Say(
            $"The shop schedules the cancellation of orders {unpaid.Number} and {paid.Number}, due in {delay.TotalSeconds} seconds."
        );
        await producer.SendAsync(new(ScheduleTopic, $"order-{unpaid.Number}", unpaid) { Delay = delay }, cancellationToken);

        // The key names the waiting record. On a busy machine, a wait for its acknowledgement could outlast this short delay.
        var scheduled = producer.SendAsync(new(ScheduleTopic, $"order-{paid.Number}", paid) { Delay = delay }, cancellationToken);
        await producer.CancelAsync(ScheduleTopic, $"order-{paid.Number}", cancellationToken);
        await scheduled;
        Narrator.Say($"Order {paid.Number} is paid, so the shop withdraws its cancellation.");

        await WaitUntilReleasedAsync(admin, ScheduleTopic, cancellationToken);
        var canceled = await TopicReader.ReadAllAsync(servers, Target, cancellationToken);
        TourException.ThrowIfDifferent("the canceled orders", [unpaid.Number], canceled.Select(order => order.Number));
        Narrator.Say($"The delay has passed. The topic \"{Target}\" received only the unpaid order {unpaid.Number}.");
    }

    /// <summary>Waits until a schedule topic has released or dropped all its records, so that no other record can arrive.</summary>
    public static async Task WaitUntilReleasedAsync(Admin admin, string scheduleTopic, CancellationToken cancellationToken)
    {
        while (await admin.Schedules.ListRecordsAsync(scheduleTopic, cancellationToken: cancellationToken).AnyAsync(cancellationToken))
        {
            await Task.Delay(200, cancellationToken);
        }
    }
}
