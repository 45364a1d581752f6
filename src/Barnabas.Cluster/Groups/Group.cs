using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups;

/// <summary>The base class of all group protocols. Owned by the coordinator's loop.</summary>
internal abstract class Group(string id)
{
    public string Id { get; } = id;

    /// <summary>The group type in ListGroups, such as "classic".</summary>
    public abstract string Type { get; }

    /// <summary>The state in ListGroups and DescribeGroups, such as "Stable".</summary>
    public abstract string StateName { get; }

    /// <summary>The protocol type, such as "consumer" or "connect". Empty for a group that only commits offsets.</summary>
    public abstract string ProtocolTypeName { get; }

    public abstract int MemberCount { get; }

    public bool IsEmpty => MemberCount == 0;

    /// <summary>Whether the group may be deleted, because it has no members.</summary>
    public abstract bool CanDelete { get; }

    /// <summary>Whether a member may be subscribed to the topic, so that its offsets are in use.</summary>
    public abstract bool Subscribes(string topic);

    /// <summary>The topics that the members are known to consume with committed offsets.</summary>
    public virtual IEnumerable<string> ConsumedTopics => [];

    /// <summary>Estimates the memory of the group and its members, without its offsets.</summary>
    public abstract StateSize Measure();

    /// <summary>Adds the tombstones that delete the group. The caller deletes its offsets.</summary>
    public abstract void AddTombstones(Decision<GroupRecord> decision);

    /// <summary>Starts the group's timers after the coordinator has loaded its partition.</summary>
    public virtual void OnLoaded(GroupCoordinator coordinator) { }

    /// <summary>Cancels the group's timers and fails its parked requests with <paramref name="error"/>.</summary>
    public virtual void OnUnloaded(ErrorCode error) { }
}
