using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Creates successful JoinGroup responses. Stateless.</summary>
internal static class JoinResponses
{
    private const short FirstVersionWithSkipAssignment = 9;

    /// <summary>Describes the current generation to a member.</summary>
    public static JoinGroupResponse Create(ClassicGroup group, ClassicMember member)
    {
        var response = new JoinGroupResponse
        {
            GenerationId = group.Generation,
            ProtocolType = group.ProtocolType,
            ProtocolName = group.ProtocolName,
            Leader = group.LeaderId ?? "",
            MemberId = member.Id,
        };
        if (member.Id == group.LeaderId)
        {
            response.Members.AddRange(
                group.Members.Select(each => new JoinGroupResponse.JoinGroupResponseMember
                {
                    MemberId = each.Id,
                    GroupInstanceId = each.InstanceId,
                    Metadata = each.GetMetadata(group.ProtocolName),
                })
            );
        }

        return response;
    }

    /// <summary>Describes the current generation to a member that restarted, and that must not compute another assignment.</summary>
    public static JoinGroupResponse CreateForRestart(ClassicGroup group, ClassicMember member, string previousId, short version)
    {
        var response = Create(group, member);
        if (version >= FirstVersionWithSkipAssignment)
        {
            response.SkipAssignment = member.Id == group.LeaderId;

            // A member that joined during the write may lack this generation's protocol, and then has no metadata for the leader to parse.
            response.Members.RemoveAll(each => !group.Find(each.MemberId)!.Protocols.Exists(offered => offered.Name == group.ProtocolName));
        }
        else if (member.Id == group.LeaderId)
        {
            // An older client skips the assignment only as a follower.
            response.Leader = previousId;
            response.Members.Clear();
        }

        return response;
    }
}
