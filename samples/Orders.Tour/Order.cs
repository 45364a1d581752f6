using Barnabas.Client.Serialization;

namespace Orders.Tour;

/// <summary>An order in the shop. Orders are numbered in the sequence in which they are sent. The customer is the key.</summary>
public sealed record Order(int Number, string Customer, string Item)
{
    private static readonly string[] Items = ["book", "lamp", "pen", "chair", "kettle", "scarf", "clock"];

    public static IReadOnlyList<string> Customers { get; } =
        "alice bob carol dave erin frank grace heidi ivan judy kim leo maria nina omar paula".Split(' ');

    /// <summary>Writes and reads orders as JSON. No order is null, because the tour never reads a tombstone.</summary>
    public static ISerde<Order> Serde { get; } = Serdes.Json<Order>()!;

    /// <summary>Creates an order for one of the first <paramref name="customerCount"/> customers, who take turns.</summary>
    public static Order Create(int number, int customerCount = 16) =>
        new(number, Customers[(number - 1) % customerCount], Items[number % Items.Length]);
}
