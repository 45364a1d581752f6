using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Mirroring.Synchronizing.Acls;

/// <summary>
/// The principals that may read a mirror's promoted topics. Their consumers have moved to this cluster, so the source no longer decides
/// about their groups. Immutable.
/// </summary>
internal sealed class PromotedReaders
{
    private readonly HashSet<string> _principals;

    /// <summary>Finds the principals.</summary>
    /// <param name="topics">The promoted topics.</param>
    /// <param name="acls">This cluster's ACLs.</param>
    /// <param name="allowsEveryone">Whether every principal may read a topic that has no ACL.</param>
    public PromotedReaders(IReadOnlySet<string> topics, IEnumerable<AclEntry> acls, bool allowsEveryone)
    {
        var applying = acls.Where(acl => acl.Kind == ResourceKind.Topic)
            .SelectMany(acl =>
                (
                    AclScope.IsBroad(acl) ? topics.Where(acl.MatchesName)
                    : topics.Contains(acl.Name) ? [acl.Name]
                    : []
                ).Select(topic => (Topic: topic, Acl: acl))
            )
            .ToList();
        _principals =
        [
            .. from each in applying
            where each.Acl is { IsDenial: false, Operation: AclOperationCode.Read or AclOperationCode.All }
            select each.Acl.Principal,
        ];
        if (allowsEveryone && topics.Except(applying.Select(each => each.Topic)).Any())
        {
            _principals.Add(AclEntry.WildcardPrincipal);
        }
    }

    /// <summary>Returns whether an ACL applies to one of the principals.</summary>
    public bool AreAffectedBy(AclEntry acl) =>
        acl.Principal == AclEntry.WildcardPrincipal
            ? _principals.Count > 0
            : _principals.Contains(acl.Principal) || _principals.Contains(AclEntry.WildcardPrincipal);
}
