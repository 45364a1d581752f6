using System.Collections.Concurrent;

namespace Orders.Tour;

/// <summary>Records what happened to each order, so that the tour can verify its claims. Any thread may use it.</summary>
public sealed class OrderLedger
{
    private const int MaxListedOrders = 20;

    /// <summary>The orders that the cluster has acknowledged.</summary>
    public ConcurrentQueue<Order> Acknowledged { get; } = new();

    /// <summary>The orders in the sequence in which their handlers finished.</summary>
    public ConcurrentQueue<Order> Handled { get; } = new();

    /// <summary>Waits until all acknowledged orders are handled, or until no order has been handled for 30 seconds.</summary>
    public async Task WaitUntilHandledAsync(CancellationToken cancellationToken)
    {
        for (var idlePolls = 0; idlePolls < 600 && Acknowledged.Except(Handled).Any(); )
        {
            var before = Handled.Count;
            await Task.Delay(50, cancellationToken);
            idlePolls = Handled.Count == before ? idlePolls + 1 : 0;
        }
    }

    /// <summary>Verifies the handlers. Delivery is at least once, so only the first delivery of each order counts.</summary>
    /// <exception cref="TourException">An acknowledged order was not handled, or overtook an earlier order of its customer.</exception>
    public void VerifyHandled() => Verify("the handled orders", [.. Handled.Distinct()]);

    /// <summary>Verifies the records of the topic. The producer is idempotent, so its retries must not have duplicated an order.</summary>
    /// <exception cref="TourException">An acknowledged order is missing, duplicated or out of order.</exception>
    public void VerifyStored(IReadOnlyList<Order> stored) => Verify("the topic", stored);

    private void Verify(string place, IReadOnlyList<Order> found)
    {
        var duplicated = found.GroupBy(order => order).Where(copies => copies.Count() > 1).Select(copies => copies.Key);
        var late = found
            .Distinct()
            .GroupBy(order => order.Customer)
            .SelectMany(orders => orders.Zip(orders.Skip(1)))
            .Where(pair => pair.Second.Number < pair.First.Number)
            .Select(pair => pair.Second);
        string[] problems =
        [
            .. Describe($"Missing from {place}", Acknowledged.Except(found)),
            .. Describe($"Duplicated in {place}", duplicated),
            .. Describe($"Out of order in {place}", late),
        ];
        if (problems.Length > 0)
        {
            throw new TourException($"the verification of {Acknowledged.Count} acknowledged orders failed.\n{string.Join('\n', problems)}");
        }
    }

    private static string[] Describe(string problem, IEnumerable<Order> orders)
    {
        var names = orders.OrderBy(order => order.Number).Select(order => $"order {order.Number} of {order.Customer}").ToList();
        var rest = names.Count > MaxListedOrders ? $", and {names.Count - MaxListedOrders} more" : "";
        return names.Count == 0 ? [] : [$"{problem}: {string.Join(", ", names.Take(MaxListedOrders))}{rest}."];
    }
}
