using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>Formats the entries that explain two conflicting ownerships, so that a failure can be diagnosed without its history.</summary>
internal static class MembershipExcerpt
{
    private const int LinesPerSide = 15;

    /// <summary>Returns each member's entries around the start of the later ownership, ordered by completion time.</summary>
    public static string[] Create(History history, Ownership earlier, Ownership later) =>
        [
            .. new[] { earlier.Member, later.Member }
                .Select(member => FindChanges(history, member, later.Partition).ToLookup(entry => entry.To < later.From))
                .SelectMany(isBefore => isBefore[true].TakeLast(LinesPerSide).Concat(isBefore[false].Take(LinesPerSide)))
                .OrderBy(entry => entry.To)
                .Select(entry => $"{entry.From}..{entry.To} {entry.Who} {Describe(entry)}"),
        ];

    // Omits an entry that repeats the previous one of its kind, unless it is next to a pause or another change.
    private static IEnumerable<Entry> FindChanges(History history, string member, string partition)
    {
        var pauseUs = history.Clients[member].PauseUs;
        return history
            .ByClient[member]
            .Where(entry => entry.Offsets.Count == 0 || entry.Offsets.ContainsKey(partition))
            .GroupBy(entry => entry.Op, (_, entries) => entries.ToList())
            .SelectMany(entries => entries.Where((_, i) => !IsRepeated(entries, i) || !IsRepeated(entries, i + 1)))
            .OrderBy(entry => entry.To);

        bool IsRepeated(List<Entry> entries, int i) =>
            i > 0
            && i < entries.Count
            && entries[i].Op is not (Operation.Assigned or Operation.Revoked or Operation.Lost)
            && entries[i].To - entries[i - 1].To <= pauseUs
            && Describe(entries[i]) == Describe(entries[i - 1]);
    }

    private static string Describe(Entry entry)
    {
        var fields = entry.Op switch
        {
            Operation.Heartbeat => $"reported {Format(entry.Reported)}, received epoch {entry.Epoch} {Format(entry.Assignment)}",
            Operation.Poll => $"epoch {entry.Epoch} {Format(entry.Partitions)}",
            Operation.Assigned or Operation.Revoked or Operation.Lost => Format(entry.Partitions),
            _ => $"{entry.Result}",
        };
        return $"{entry.Op} {fields} {entry.Error}".TrimEnd();
    }

    private static string Format(IReadOnlyList<string>? partitions) =>
        partitions is null ? "(unchanged)" : $"[{string.Join(' ', partitions.Order(StringComparer.Ordinal))}]";
}
