using System.Collections.Immutable;

namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>
/// Balances partitions evenly across members, as far as subscriptions allow, and keeps existing assignments where possible. Stateless.
/// </summary>
public sealed class UniformAssignor : ConsumerAssignor
{
    public const string AssignorName = "uniform";

    public static readonly UniformAssignor Instance = new();

    private UniformAssignor() { }

    /// <inheritdoc/>
    public override string Name => AssignorName;

    /// <inheritdoc/>
    public override ImmutableArray<TopicIdPartition>[] Assign(AssignmentInput input)
    {
        var balance = new Balance(input);
        balance.KeepExisting();
        balance.AssignUnowned();
        balance.Level();
        balance.MinimizeCost();
        return balance.Result();
    }
}
