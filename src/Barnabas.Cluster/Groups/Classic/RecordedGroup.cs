using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Converts between a classic group and its record.</summary>
internal static class RecordedGroup
{
    /// <summary>Creates the record of a new, empty group.</summary>
    public static GroupMetadataRecord CreateEmptyRecord(string groupId, long nowMs) =>
        new(groupId, new GroupMetadataValue { CurrentStateTimestamp = nowMs });

    /// <summary>Creates the record of the group's current state, with the given member assignments.</summary>
    public static GroupMetadataRecord CreateRecord(ClassicGroup group, Func<ClassicMember, byte[]> getAssignment)
    {
        var value = new GroupMetadataValue
        {
            ProtocolType = group.ProtocolType ?? "",
            Generation = group.Generation,
            Protocol = group.ProtocolName,
            Leader = group.LeaderId,
            CurrentStateTimestamp = group.StateTimestampMs,
        };
        foreach (var member in group.Members)
        {
            value.Members.Add(
                new GroupMetadataValue.MemberMetadata
                {
                    MemberId = member.Id,
                    GroupInstanceId = member.InstanceId,
                    ClientId = member.ClientId,
                    ClientHost = member.ClientHost,
                    RebalanceTimeout = member.RebalanceTimeoutMs,
                    SessionTimeout = member.SessionTimeoutMs,
                    Subscription = member.GetMetadata(group.ProtocolName),
                    Assignment = getAssignment(member),
                }
            );
        }

        return new GroupMetadataRecord(group.Id, value);
    }

    /// <summary>Restores a group from its record, in the Stable or Empty state.</summary>
    public static ClassicGroup Restore(string groupId, GroupMetadataValue value)
    {
        var group = new ClassicGroup(groupId) { Recorded = value };

        // A member that is listed twice would leave a protocol vote behind when it departs.
        foreach (var recorded in value.Members.DistinctBy(member => member.MemberId))
        {
            var protocol = new JoinGroupRequest.JoinGroupRequestProtocol { Name = value.Protocol ?? "", Metadata = recorded.Subscription };
            group.Add(
                new ClassicMember(recorded.MemberId, recorded.GroupInstanceId, recorded.ClientId, recorded.ClientHost)
                {
                    Protocols = [protocol],
                    RebalanceTimeoutMs = recorded.RebalanceTimeout < 0 ? recorded.SessionTimeout : recorded.RebalanceTimeout,
                    SessionTimeoutMs = recorded.SessionTimeout,
                    Assignment = recorded.Assignment,
                },
                value.ProtocolType
            );
        }

        group.StateTimestampMs = value.CurrentStateTimestamp;
        group.ProtocolType = value.ProtocolType.Length == 0 ? null : value.ProtocolType;
        group.ProtocolName = value.Protocol;
        group.Generation = value.Generation;

        // Selecting a protocol needs a leader that is a member, so the first member stays the leader if the record names none.
        if (group.IsEmpty || (value.Leader is { } leader && group.Find(leader) is not null))
        {
            group.LeaderId = value.Leader;
        }

        group.SubscribedTopics = Subscription.GetTopics(group);
        return group;
    }
}
