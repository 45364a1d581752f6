using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Distributes a classic group's assignment to its members.</summary>
internal static class Assignments
{
    /// <summary>Applies the leader's committed assignment and responds to the waiting SyncGroup requests.</summary>
    public static void Distribute(ClassicGroup group, GroupCoordinator coordinator, IReadOnlyDictionary<string, byte[]> assignments)
    {
        foreach (var member in group.Members)
        {
            member.Assignment = assignments.GetValueOrDefault(member.Id) ?? [];
        }

        RespondToSyncs(group, coordinator, ErrorCode.None);
    }

    /// <summary>Clears the assignment and fails the waiting SyncGroup requests.</summary>
    public static void Withdraw(ClassicGroup group, GroupCoordinator coordinator, ErrorCode error)
    {
        foreach (var member in group.Members)
        {
            member.Assignment = [];
        }

        RespondToSyncs(group, coordinator, error);
    }

    private static void RespondToSyncs(ClassicGroup group, GroupCoordinator coordinator, ErrorCode error)
    {
        foreach (var member in group.Members)
        {
            if (member.AwaitingSync is { } waiting)
            {
                member.AwaitingSync = null;
                MemberSessions.Renew(coordinator, group, member);
                waiting.Respond(error == ErrorCode.None ? waiting.CreateAssignedResponse(group, member) : waiting.CreateRejection(error));
            }
        }
    }
}
