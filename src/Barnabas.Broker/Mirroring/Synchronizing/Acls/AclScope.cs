using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Mirroring.Synchronizing.Acls;

/// <summary>The resources whose ACLs a mirror copies. Owned by the mirrors' loop.</summary>
/// <param name="topics">The topics of the mirror that are not promoted.</param>
/// <param name="groups">The source's groups that the mirror selects.</param>
/// <param name="grantedGroups">The selected groups that the source's literal grants name. They need not exist.</param>
/// <param name="selectsGroup">Returns whether the mirror selects a group, which need not exist.</param>
internal sealed class AclScope(
    IReadOnlySet<string> topics,
    IReadOnlySet<string> groups,
    IReadOnlySet<string> grantedGroups,
    Predicate<string> selectsGroup
)
{
    /// <summary>Returns whether an ACL names more than one resource.</summary>
    public static bool IsBroad(AclEntry acl) => acl.Pattern == NamePattern.Prefixed || acl.Name == AclEntry.Wildcard;

    /// <summary>
    /// Returns literal ACLs that have the same effect on the mirrored resources, and none on this cluster's own topics and groups.
    /// </summary>
    public IEnumerable<AclEntry> Narrow(AclEntry acl)
    {
        if (acl.Kind is not (ResourceKind.Topic or ResourceKind.Group))
        {
            return [];
        }

        if (!IsBroad(acl))
        {
            return (acl.Kind == ResourceKind.Topic ? topics.Contains(acl.Name) : selectsGroup(acl.Name)) ? [acl] : [];
        }

        // A grant is never copied without the denials that limit it.
        return from name in acl.Kind == ResourceKind.Topic ? topics
            : acl.IsDenial ? groups.Union(grantedGroups)
            : groups
            where name != AclEntry.Wildcard && acl.MatchesName(name)
            select acl with
            {
                Name = name,
                Pattern = NamePattern.Literal,
            };
    }
}
