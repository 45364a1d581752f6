using Orders.Tour;

namespace Barnabas.Conformance.Samples;

/// <summary>Gives the verification of the tour the faults that a correct cluster does not produce.</summary>
public sealed class OrderLedgerTests
{
    [Theory]
    [InlineData("2 4 1 3", null, null)]
    [InlineData("1 2 4", "Missing from the topic: order 3 of alice.", "Missing from the handled orders: order 3 of alice.")]
    [InlineData("1 4 3 2", "Out of order in the topic: order 2 of bob.", "Out of order in the handled orders: order 2 of bob.")]
    [InlineData("1 2 3 1 3 4", "Duplicated in the topic: order 1 of alice, order 3 of alice.", null)]
    public void Verification_names_the_orders_that_break_a_guarantee(string numbers, string? storedProblem, string? handledProblem)
    {
        var ledger = CreateLedger(acknowledged: 4);
        List<Order> found = [.. numbers.Split(' ').Select(number => Order.Create(int.Parse(number), customerCount: 2))];
        found.ForEach(ledger.Handled.Enqueue);
        Assert.Equal(storedProblem, GetProblem(() => ledger.VerifyStored(found)));
        Assert.Equal(handledProblem, GetProblem(ledger.VerifyHandled));
    }

    [Fact]
    public void Long_list_of_missing_orders_is_shortened() =>
        Assert.EndsWith("order 20 of bob, and 30 more.", GetProblem(() => CreateLedger(acknowledged: 50).VerifyStored([])));

    private static OrderLedger CreateLedger(int acknowledged)
    {
        var ledger = new OrderLedger();
        for (var number = 1; number <= acknowledged; number++)
        {
            ledger.Acknowledged.Enqueue(Order.Create(number, customerCount: 2));
        }

        return ledger;
    }

    private static string? GetProblem(Action verify) => Record.Exception(verify)?.Message.Split('\n', 2)[1];
}
