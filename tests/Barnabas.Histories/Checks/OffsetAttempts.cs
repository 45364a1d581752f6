using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>The offset commits that clients attempted, each with the earliest time at which it could take effect. Immutable.</summary>
internal sealed class OffsetAttempts
{
    private readonly Dictionary<(string Group, string Partition), List<(long From, long Offset)>> _attempts = [];

    private OffsetAttempts() { }

    /// <summary>Collects the attempts of a history. A transactional attempt counts from the transaction's commit request.</summary>
    public static OffsetAttempts From(History history)
    {
        var attempts = new OffsetAttempts();
        foreach (var commit in history.GetEntries(Operation.CommitOffsets).Where(commit => commit.Result != Outcome.Failed))
        {
            attempts.Add(commit, commit.From);
        }

        foreach (var transaction in history.Transactions.Values.Where(transaction => transaction.Fate != Fate.Aborted))
        {
            foreach (var offsets in transaction.Offsets)
            {
                attempts.Add(offsets, transaction.Commit!.From);
            }
        }

        return attempts;
    }

    /// <summary>Whether the offset could have been committed by the given time.</summary>
    public bool MayBeCommitted(string group, string partition, long offset, long at) =>
        _attempts.GetValueOrDefault((group, partition))?.Exists(each => each.Offset == offset && each.From < at) ?? false;

    /// <summary>Returns the highest offset that could have been committed by the given time, or 0.</summary>
    public long GetHighest(string group, string partition, long at) =>
        _attempts.GetValueOrDefault((group, partition))?.Where(each => each.From < at).Select(each => each.Offset).DefaultIfEmpty().Max()
        ?? 0;

    private void Add(Entry entry, long from)
    {
        foreach (var (partition, offset) in entry.Offsets)
        {
            var key = (entry.Group, partition);
            if (!_attempts.TryGetValue(key, out var all))
            {
                _attempts[key] = all = [];
            }

            all.Add((from, offset));
        }
    }
}
