namespace Barnabas.Simulation.Faults;

/// <summary>Counts the injected faults, and other events that a campaign must cover, by kind. Owned by the simulator's thread.</summary>
internal sealed class FaultCounts
{
    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);

    public int Total { get; private set; }

    /// <summary>The count of each kind that occurred.</summary>
    public IReadOnlyDictionary<string, int> Kinds => _counts;

    /// <summary>Whether the kind has occurred.</summary>
    public bool Has(string kind) => _counts.ContainsKey(kind);

    public void Add(string kind)
    {
        _counts[kind] = _counts.GetValueOrDefault(kind) + 1;
        Total++;
    }

    /// <summary>Counts a state that lasts for many steps, once per run.</summary>
    public void AddOnce(string kind)
    {
        if (!Has(kind))
        {
            Add(kind);
        }
    }

    /// <inheritdoc/>
    public override string ToString() => string.Join(", ", _counts.Select(count => $"{count.Key} {count.Value}"));
}
