using System.Text;

namespace Barnabas.Cluster.Groups.Members;

/// <summary>Validates the identifiers in the heartbeats of share and streams groups. Stateless.</summary>
internal static class MemberIdChecks
{
    /// <summary>Returns the first error, in Kafka's order, or null.</summary>
    public static GroupError? Validate(string groupId, string memberId, string? instanceId, string? rackId) =>
        Validate("MemberId", memberId) ?? Validate("GroupId", groupId) ?? Validate("InstanceId", instanceId) ?? Validate("RackId", rackId);

    /// <summary>Validates one identifier, which may be null. A record key stores the length of an ID in two bytes.</summary>
    public static GroupError? Validate(string field, string? value)
    {
        if (value is null)
        {
            return null;
        }

        if (value.AsSpan().Trim().IsEmpty)
        {
            return GroupError.Invalid($"{field} can't be empty.");
        }

        return Encoding.UTF8.GetByteCount(value) > short.MaxValue
            ? GroupError.Invalid($"{field} is longer than {short.MaxValue} bytes.")
            : null;
    }
}
