namespace Barnabas.Cluster.Groups.Classic;

/// <summary>The state of a classic group. A deleted group has no state; DescribeGroups reports it as "Dead".</summary>
internal enum ClassicState
{
    /// <summary>The group has no members, but may have offsets.</summary>
    Empty,

    /// <summary>The group waits for its members to rejoin.</summary>
    PreparingRebalance,

    /// <summary>The group waits for the leader's assignment.</summary>
    CompletingRebalance,

    /// <summary>Every member has its assignment.</summary>
    Stable,
}
