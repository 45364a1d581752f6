using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// A period in which a group collects one request from each member. The round holds those requests and its deadline, so neither outlives
/// it. Owned by the coordinator's loop.
/// </summary>
internal abstract class Round
{
    protected Round(ClassicGroup group, GroupCoordinator coordinator)
    {
        Group = group;
        Coordinator = coordinator;
        Deadline = new Deadline(coordinator, OnDeadline);
    }

    public Deadline Deadline { get; }

    /// <summary>The state that clients see during the round.</summary>
    public abstract ClassicState State { get; }

    protected ClassicGroup Group { get; }

    protected GroupCoordinator Coordinator { get; }

    /// <summary>Whether the member waits for a response.</summary>
    public abstract bool HasRequest(ClassicMember member);

    /// <summary>Forgets the member, and rejects its open request if it has one.</summary>
    public abstract void Dismiss(ClassicMember member, ErrorCode error);

    /// <summary>Cancels the deadline, and fails all open requests.</summary>
    public abstract void Abort(ErrorCode error);

    protected abstract void OnDeadline(in GroupContext turn);

    /// <summary>Returns the largest rebalance timeout of the current members.</summary>
    protected int GetTimeoutMs() => Group.Members.Aggregate(0, (largest, member) => Math.Max(largest, member.RebalanceTimeoutMs));
}
