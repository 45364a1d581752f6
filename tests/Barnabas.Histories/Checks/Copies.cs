using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>The final result of one group of copiers, which consume, transform and produce within a transaction. Immutable.</summary>
/// <param name="Group">The group that holds their offsets.</param>
/// <param name="Committed">The last committed offset of each partition.</param>
/// <param name="Consumed">The positions of the records below those offsets, as TOPIC-PARTITION@OFFSET.</param>
/// <param name="BySource">The readable copies, by the position of their source record.</param>
internal sealed record Copies(
    string Group,
    IReadOnlyDictionary<string, long> Committed,
    IReadOnlyList<string> Consumed,
    IReadOnlyDictionary<string, List<ConsumedRecord>> BySource
)
{
    /// <summary>Returns the result of every group of copiers.</summary>
    public static IEnumerable<Copies> From(History history) =>
        history
            .Transactions.Values.SelectMany(transaction => transaction.Offsets)
            .Select(offsets => offsets.Group)
            .Distinct()
            .Select(group => From(history, group));

    private static Copies From(History history, string name)
    {
        var last = history.GetEntries(Operation.Committed).LastOrDefault(entry => entry.Group == name && entry.Result == Outcome.Ok)
            ?? throw new FormatException($"the history has no final read of the offsets of {name}");
        var consumed =
            from committed in last.Offsets
            from record in History.GetLog(history.ReadCommitted, committed.Key).Records
            where record.Offset < committed.Value
            select FormatPosition(committed.Key, record.Offset);
        var copies =
            from log in history.ReadCommitted.Values
            from record in log.Records
            let send = history.Sends.GetValueOrDefault(record.Value)
            where send is { CopyOf.Length: > 0 } && IsFromGroup(history, send, name)
            group record by send.CopyOf;
        return new Copies(name, last.Offsets, [.. consumed], copies.ToDictionary(copy => copy.Key, copy => copy.ToList()));
    }

    /// <summary>Returns the copied positions that are at or after the committed offset.</summary>
    public IEnumerable<string> GetUncommittedSources() =>
        BySource.Keys.Where(position =>
        {
            var at = position.LastIndexOf('@');
            return long.Parse(position[(at + 1)..]) >= Committed.GetValueOrDefault(position[..at]);
        });

    private static bool IsFromGroup(History history, Entry send, string group) => history.Clients[send.Who].Group == group;

    private static string FormatPosition(string partition, long offset) => $"{partition}@{offset}";
}
