using System.Diagnostics;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Orders.Tour.Hosting;

namespace Orders.Tour.Steps;

/// <summary>Step 5: the clients continue when a leader is killed, and the other nodes have every acknowledged order.</summary>
internal static class NodeFailure
{
    private const int OrdersBeforeKill = 200;
    private const int OrdersAfterKill = 400;

    public static async Task RunAsync(LocalCluster cluster, OrderLedger ledger, CancellationToken cancellationToken)
    {
        var servers = cluster.BootstrapServers;
        await using var admin = new Admin(new AdminOptions { BootstrapServers = servers, OnWarning = Narrator.Warn });

        // The node with the web console is spared, so that an open browser keeps working.
        var before = await DescribeAsync(admin, cancellationToken);
        var led = before.Where(partition => partition.Leader is not (null or LocalCluster.ConsoleNode)).GroupBy(each => each.Leader!.Value);
        var victim = led.MaxBy(partitions => partitions.Count()) ?? throw new TourException("neither node 2 nor node 3 leads a partition.");
        Narrator.Say($"The partitions of \"{KeyedOrders.Topic}\" have the leaders {FormatLeaders(before)}.");

        await BackgroundWork.RunDuringAsync(
            work: stop => KeyedOrders.BillAsync(servers, ledger.Handled.Enqueue, stop),
            during: async token =>
            {
                await SendAndKillAsync(cluster, victim.Key, ledger, token);
                await ledger.WaitUntilHandledAsync(token);
            },
            cancellationToken
        );
        Narrator.Say($"The leaders are now {FormatLeaders(await DescribeAsync(admin, cancellationToken))}.");

        ledger.VerifyStored(await TopicReader.ReadAllAsync(servers, KeyedOrders.Topic, cancellationToken));
        Narrator.Say($"The two remaining nodes return all {ledger.Acknowledged.Count} acknowledged orders, once each and in order.");
        ledger.VerifyHandled();
        Narrator.Say("The handlers received all of those orders, in each customer's order.");

        await cluster.StartNodeAsync(victim.Key, cancellationToken);
        while (
            (await admin.Topics.ListAsync(cancellationToken))
                .SelectMany(topic => topic.Partitions)
                .Any(partition => partition.Isr.Count < 3)
        )
        {
            await Task.Delay(100, cancellationToken);
        }

        // The controller would return the node's partitions to it within five minutes.
        await admin.Replicas.ElectPreferredLeadersAsync(cancel: cancellationToken);
        Narrator.Say($"Node {victim.Key} has restarted, replicated the orders that it missed, and rejoined the in-sync replicas (ISR).");
    }

    private static async Task SendAndKillAsync(LocalCluster cluster, int node, OrderLedger ledger, CancellationToken cancellationToken)
    {
        // The defaults are all that a failover needs: acks=all, idempotence and retries.
        var options = new ProducerOptions { BootstrapServers = cluster.BootstrapServers, OnWarning = Narrator.Warn };
        await using var producer = new Producer<string, Order>(options, values: Order.Serde);
        var earlier = ledger.Acknowledged.Count;
        var killed = KillAsync();

        // The loop does not wait for acknowledgements, so a customer can have several orders in flight when the leader dies.
        List<Task<TimeSpan>> sends = [];
        for (var afterKill = 0; afterKill < OrdersAfterKill; afterKill += killed.IsCompleted ? 1 : 0)
        {
            sends.Add(SendAsync(Order.Create(earlier + sends.Count + 1)));
            await Task.Delay(4, cancellationToken);
        }

        await killed;
        var waits = await Task.WhenAll(sends);
        Narrator.Say($"No send failed. The slowest acknowledgement took {waits.Max().TotalSeconds:F2} seconds.");

        async Task KillAsync()
        {
            while (ledger.Acknowledged.Count < earlier + OrdersBeforeKill)
            {
                await Task.Delay(10, cancellationToken);
            }

            Narrator.Say($"After {OrdersBeforeKill} more orders, node {node} is killed with SIGKILL. The producer continues to send.");
            cluster.KillNode(node);
        }

        async Task<TimeSpan> SendAsync(Order order)
        {
            var start = Stopwatch.GetTimestamp();
            await producer.SendAsync(KeyedOrders.Topic, order.Customer, order, cancellationToken);
            ledger.Acknowledged.Enqueue(order);
            return Stopwatch.GetElapsedTime(start);
        }
    }

    private static async Task<IReadOnlyList<PartitionInfo>> DescribeAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Topics.DescribeAsync(KeyedOrders.Topic, cancellationToken)).Partitions;

    private static string FormatLeaders(IEnumerable<PartitionInfo> partitions) =>
        string.Join(' ', partitions.Select(partition => partition.Leader));
}
