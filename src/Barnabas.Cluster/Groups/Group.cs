using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups;

/// <summary>What is known of a group, whatever its protocol. Owned by the loop of its coordinator.</summary>
internal abstract class Group(string id)
{
    public string Id { get; } = id;

    /// <summary>As ListGroups names it: "classic".</summary>
    public abstract string Type { get; }

    /// <summary>As ListGroups and DescribeGroups name it: "Stable".</summary>
    public abstract string StateName { get; }

    /// <summary>What its members do with it: "consumer", "connect"; empty for a group that only commits offsets.</summary>
    public abstract string ProtocolTypeName { get; }

    public abstract int MemberCount { get; }

    /// <summary>True when it has no members.</summary>
    public bool IsEmpty => MemberCount == 0;

    /// <summary>Whether the group may be deleted: it has no members, and this broker implements its protocol.</summary>
    public abstract bool CanDelete { get; }

    /// <summary>True when a member reads the topic, as far as can be known: its offsets are in use.</summary>
    public abstract bool Subscribes(string topic);

    /// <summary>Adds the tombstones that delete the group. The caller deletes its offsets.</summary>
    public abstract void AddTombstones(Decision<GroupRecord> decision);

    /// <summary>Starts the group's timers after the coordinator has loaded its partition.</summary>
    public virtual void OnLoaded(GroupCoordinator coordinator)
    {
    }

    /// <summary>Cancels the group's timers and fails its parked requests with <paramref name="error"/>.</summary>
    public virtual void OnUnloaded(ErrorCode error)
    {
    }
}
