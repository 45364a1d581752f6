namespace Barnabas.Shared;

/// <summary>Locates kbench, an external load generator that embeds the Go client franz-go. Stateless.</summary>
public static class Kbench
{
    /// <summary>The path of the executable. Skips the test if it is absent.</summary>
    public static string Program => Needs.Require(Find(), Need.Kbench)!;

    internal static string? Find() =>
        Environment.GetEnvironmentVariable("KBENCH") is { Length: > 0 } path ? Path.GetFullPath(path, Checkout.Root) : null;
}
