using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Barnabas.Cluster.Budgets;

namespace Barnabas.Cluster.Groups;

/// <summary>The estimates for the memory of groups and members, including their entries in indexes and timers. Stateless.</summary>
internal static class GroupSizes
{
    /// <summary>A partition or task in an assignment.</summary>
    public const int AssignedBytes = 64;

    /// <summary>A small object in a list, such as a protocol, a tag or a task offset.</summary>
    public const int ItemBytes = 96;

    private const int GroupBytes = 768,
        MemberBytes = 1024;

    /// <summary>Returns the size of an empty classic group. Other types have twice as many collections.</summary>
    public static long MeasureGroup(string id, bool isClassic) => (isClassic ? GroupBytes : 2 * GroupBytes) + StateSize.Measure(id);

    /// <summary>Returns the size of a member without its subscription and assignment.</summary>
    public static long MeasureMember(string id, string? instanceId, string clientId, string? rackId = null) =>
        MemberBytes + (2 * StateSize.Measure(id)) + StateSize.Measure(instanceId) + StateSize.Measure(clientId) + StateSize.Measure(rackId);

    public static long MeasureNames(List<string>? names) => MeasureNames(CollectionsMarshal.AsSpan(names));

    public static long MeasureNames(ImmutableArray<string> names) => MeasureNames(names.AsSpan());

    /// <summary>Returns what a join or a heartbeat adds.</summary>
    /// <param name="groupId">The group ID.</param>
    /// <param name="group">The group, or null if the request creates it.</param>
    /// <param name="knownBytes">The size of the member that the request updates or replaces, or null for a new member.</param>
    /// <param name="requestedBytes">The size of the member that the request describes.</param>
    public static StateDemand GetDemand(string groupId, Group? group, long? knownBytes, long requestedBytes) =>
        new(
            new StateSize(
                group is null ? MeasureGroup(groupId, isClassic: false) : 0,
                knownBytes is { } known ? StateSize.GetGrowth(known, requestedBytes) : requestedBytes
            ),
            IsNew: group is null
        );

    private static long MeasureNames(ReadOnlySpan<string> names)
    {
        long bytes = names.Length * AssignedBytes;
        foreach (var name in names)
        {
            bytes += StateSize.Measure(name);
        }

        return bytes;
    }
}
