using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups;

/// <summary>The context of one decision. Valid until the decision ends.</summary>
internal readonly ref struct GroupContext(GroupCoordinator coordinator, Decision<GroupRecord> decision, long nowMs)
{
    public GroupCoordinator Coordinator { get; } = coordinator;

    public Decision<GroupRecord> Decision { get; } = decision;

    /// <summary>Wall-clock milliseconds.</summary>
    public long NowMs { get; } = nowMs;
}
