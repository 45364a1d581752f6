using System.Runtime.InteropServices;

namespace Barnabas.Cluster.Transactions;

/// <summary>
/// Selects the transactional IDs that may expire early: those of the applications that fill the budget. The log does not say which client
/// created an ID, so IDs belong to one application if they differ only in a counter or a UUID. Immutable.
/// </summary>
internal sealed class EarlyExpiration
{
    // An application with fewer IDs in a partition, or with a smaller fraction of them, is not the cause.
    private const int MinIds = 32,
        MinFractionDivisor = 64;

    private readonly HashSet<ulong> _applications;

    /// <summary>Examines all IDs of a coordinator partition.</summary>
    public EarlyExpiration(IReadOnlyCollection<Transaction> all)
    {
        Dictionary<ulong, int> counts = [];
        foreach (var transaction in all)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(counts, GetApplicationHash(transaction.Id), out _)++;
        }

        var minCount = Math.Max(MinIds, all.Count / MinFractionDivisor);
        var large = counts.Where(pair => pair.Value >= minCount).ToList();

        // Applications that cannot free the quarter are not the cause either.
        var quarter = all.Count / 4;
        _applications = large.Sum(pair => pair.Value) >= quarter ? [.. large.Select(pair => pair.Key)] : [];
        KeptCount = all.Count - quarter;
    }

    /// <summary>The number of IDs at which early expiration stops.</summary>
    public int KeptCount { get; }

    /// <summary>Returns whether the ID belongs to an application that fills the budget, or no such application is recognizable.</summary>
    public bool Includes(string id) => _applications.Count == 0 || _applications.Contains(GetApplicationHash(id));

    // FNV-1a, because string.GetHashCode differs between runs.
    private static ulong GetApplicationHash(string id)
    {
        var hash = 14695981039346656037ul;
        foreach (var unit in id)
        {
            hash = char.IsAsciiHexDigit(unit) ? hash : (hash ^ unit) * 1099511628211ul;
        }

        return hash;
    }
}
