using System.Collections.Immutable;

namespace Barnabas.Cluster.Budgets;

/// <summary>The size of one kind of state as a broker first found it, for example after an upgrade or in a migration. Immutable.</summary>
/// <param name="Sizes">The bytes of each coordinator partition that was measured. All producer state counts as partition 0.</param>
/// <param name="IsFinal">Whether further measurements could contain a flood.</param>
public sealed record InheritedState(ImmutableSortedDictionary<int, long> Sizes, bool IsFinal)
{
    /// <summary>The value of a broker that has not held this kind of state yet.</summary>
    public static InheritedState Unknown { get; } = new(ImmutableSortedDictionary<int, long>.Empty, IsFinal: false);

    /// <summary>The value of a budget that has no allowance, and never gets one.</summary>
    public static InheritedState None { get; } = Unknown with { IsFinal = true };

    /// <summary>Adds the first measurement of a partition. One that could contain a flood is limited to the largest earlier one.</summary>
    internal InheritedState Add(int partition, long bytes) =>
        Sizes.ContainsKey(partition)
            ? this
            : this with
            {
                Sizes = Sizes.Add(partition, IsFinal ? Math.Min(bytes, Sizes.Values.DefaultIfEmpty().Max()) : bytes),
            };
}
