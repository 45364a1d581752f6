using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>The final result of one group of copiers, which consume, transform and produce within a transaction. Immutable.</summary>
/// <param name="Group">The group that holds their offsets.</param>
/// <param name="Committed">The last committed offset of each partition.</param>
/// <param name="Passed">The positions of the records below those offsets, as TOPIC-PARTITION@OFFSET.</param>
/// <param name="ByPlace">The readable copies, by the position of their source record.</param>
internal sealed record Copies(
    string Group, IReadOnlyDictionary<string, long> Committed, IReadOnlyList<string> Passed,
    IReadOnlyDictionary<string, List<Seen>> ByPlace)
{
    /// <summary>Returns the result of every group of copiers.</summary>
    public static IEnumerable<Copies> Of(History history) => history.Transactions.Values
        .SelectMany(transaction => transaction.Offsets).Select(offsets => offsets.Group).Distinct()
        .Select(group => Of(history, group));

    private static Copies Of(History history, string name)
    {
        var last = history.Of(Operation.Committed).LastOrDefault(entry => entry.Group == name && entry.Result == Outcome.Ok)
            ?? throw new FormatException($"the history has no final read of the offsets of {name}");
        var passed =
            from committed in last.Offsets
            from seen in History.LogOf(history.Decided, committed.Key).Records
            where seen.Offset < committed.Value
            select Place(committed.Key, seen.Offset);
        var copies =
            from log in history.Decided.Values
            from seen in log.Records
            let send = history.Sends.GetValueOrDefault(seen.Value)
            where send is { CopyOf.Length: > 0 } && IsOf(history, send, name)
            group seen by send.CopyOf;
        return new Copies(name, last.Offsets, [.. passed], copies.ToDictionary(copy => copy.Key, copy => copy.ToList()));
    }

    /// <summary>Returns the copied positions that are at or after the committed offset.</summary>
    public IEnumerable<string> Ahead() => ByPlace.Keys.Where(place =>
    {
        var at = place.LastIndexOf('@');
        return long.Parse(place[(at + 1)..]) >= Committed.GetValueOrDefault(place[..at]);
    });

    private static bool IsOf(History history, Entry send, string group) => history.Clients[send.Who].Group == group;

    private static string Place(string partition, long offset) => $"{partition}@{offset}";
}
