namespace Barnabas.Client.Administering;

/// <summary>Formats counts and lists for the messages of operations. Stateless.</summary>
internal static class Wording
{
    private const int MaxListed = 3;

    /// <summary>Returns <c>1 replica</c> or <c>2 replicas</c>.</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";

    /// <summary>Returns the first few items, and the number of the others.</summary>
    public static string List<T>(IEnumerable<T> items)
    {
        var all = items.ToList();
        return string.Join(", ", all.Take(MaxListed)) + (all.Count > MaxListed ? $" and {all.Count - MaxListed} more" : "");
    }
}
