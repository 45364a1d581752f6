namespace Barnabas.Client.Administering.Mirroring;

/// <summary>Finds the grants of an old source that would restore access which the promoted cluster has revoked. Immutable.</summary>
/// <param name="local">The old source.</param>
/// <param name="remote">The cluster that took over.</param>
/// <param name="cancellationToken">Cancels the waits.</param>
internal sealed class RevokedGrantFinder(Admin local, Admin remote, CancellationToken cancellationToken)
{
    /// <summary>
    /// Returns the literal grants to remove, and a problem for each wildcard or prefixed grant. Such a grant also applies to other
    /// resources, so only the operator can narrow it.
    /// </summary>
    /// <param name="topics">The topics that become mirror topics.</param>
    /// <param name="staying">The topics that were not promoted, whose consumers still need their groups in this cluster.</param>
    /// <param name="selectsGroup">Returns whether the mirror selects a group.</param>
    public async Task<(List<Acl> Revoked, List<string> Problems)> FindAsync(
        HashSet<string> topics, List<string> staying, Predicate<string> selectsGroup)
    {
        var own = await local.Acls.ListAsync(cancellationToken).ConfigureAwait(false);
        var others = await remote.Acls.ListAsync(cancellationToken).ConfigureAwait(false);
        var readers = own.Where(acl => staying.Exists(topic => Grants.Allows(acl, AclOperation.Read, topic))).ToList();
        var grants = own.Where(acl => !acl.IsDenial && (acl.Resource == AclResource.Topic
            || (acl.Resource == AclResource.Group && !readers.Exists(reader => Grants.SharePrincipal(reader, acl)))))
            .ToLookup(Grants.IsBroad);
        var groups = grants[true].Any(acl => acl.Resource == AclResource.Group)
            ? (await ListGroupsAsync(local).ConfigureAwait(false)).Intersect(await ListGroupsAsync(remote).ConfigureAwait(false))
                .Where(selectsGroup.Invoke).ToHashSet()
            : [];
        var remaining = others.ToLookup(acl => acl with { Name = "", IsPrefix = false });
        var revoked =
            from grant in grants[false]
            where grant.Resource == AclResource.Topic ? topics.Contains(grant.Name) : selectsGroup(grant.Name)
            where !remaining[grant with { Name = "" }].Any(other => Grants.Matches(other, grant.Name))
            select grant;
        var problems =
            from grant in grants[true]
            let deciding = others.Where(other => Grants.Decides(other, grant)).ToList()
            let reopened = (grant.Resource == AclResource.Topic ? topics : groups)
                .Where(name => Grants.Matches(grant, name) && !deciding.Exists(other => Grants.Matches(other, name))).Order().ToList()
            where reopened.Count > 0
            select $"the ACL '{Grants.Format(grant)}' of this cluster applies to {Wording.List(reopened)}, for which the other cluster "
                + "lacks it; narrow that ACL here, or allow or deny the operation there";
        return ([.. revoked], [.. problems]);
    }

    private async Task<IEnumerable<string>> ListGroupsAsync(Admin admin) =>
        (await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false)).Select(group => group.Id);
}
