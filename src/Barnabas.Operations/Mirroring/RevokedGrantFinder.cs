using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>Finds the grants of a cluster that would restore access which its new source has revoked. Immutable.</summary>
/// <param name="local">The cluster whose topics become mirror topics.</param>
/// <param name="remote">Their new source.</param>
/// <param name="cancellationToken">Cancels the waits.</param>
internal sealed class RevokedGrantFinder(Admin local, Admin remote, CancellationToken cancellationToken)
{
    /// <summary>
    /// Returns the literal grants to remove, the denials to add first, and a problem for each wildcard or prefixed grant. Such a grant also
    /// applies to other resources, so only the operator can narrow it.
    /// </summary>
    /// <param name="topics">The topics that become mirror topics.</param>
    /// <param name="staying">The topics outside the mirror, whose consumers still need their groups in this cluster.</param>
    /// <param name="selectsGroup">Returns whether the mirror selects a group.</param>
    public async Task<(List<Acl> Revoked, List<Acl> Placeholders, List<string> Problems)> FindAsync(
        HashSet<string> topics,
        List<string> staying,
        Predicate<string> selectsGroup
    )
    {
        var own = await local.Acls.ListAsync(cancellationToken).ConfigureAwait(false);
        var others = await remote.Acls.ListAsync(cancellationToken).ConfigureAwait(false);
        var readers = own.Where(acl => staying.Exists(topic => Grants.Allows(acl, AclOperation.Read, topic))).ToList();
        var grants = own.Where(acl =>
                !acl.IsDenial
                && (
                    acl.Resource == AclResource.Topic
                    || (acl.Resource == AclResource.Group && !readers.Exists(reader => Grants.SharePrincipal(reader, acl)))
                )
            )
            .ToLookup(Grants.IsBroad);
        var groups = grants[true].Any(acl => acl.Resource == AclResource.Group)
            ? (await ListGroupsAsync(local).ConfigureAwait(false))
                .Intersect(await ListGroupsAsync(remote).ConfigureAwait(false))
                .Where(selectsGroup.Invoke)
                .ToHashSet()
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
                .Where(name => Grants.Matches(grant, name) && !deciding.Exists(other => Grants.Matches(other, name)))
                .Order()
                .ToList()
            where reopened.Count > 0
            select $"the ACL '{Grants.Format(grant)}' of this cluster applies to {Wording.List(reopened)}, for which the other cluster "
                + "lacks it; narrow that ACL here, or allow or deny the operation there";
        var removed = revoked.ToList();
        return (removed, await FindPlaceholdersAsync(own, removed).ConfigureAwait(false), [.. problems]);
    }

    /// <summary>Returns false if the local cluster is known to have no grant.</summary>
    public async Task<bool> MayHaveGrantsAsync()
    {
        try
        {
            return (await local.Acls.ListAsync(cancellationToken).ConfigureAwait(false)).Any(acl => !acl.IsDenial);
        }
        catch (BarnabasException error) when (error.Error is ErrorCode.SecurityDisabled or ErrorCode.ClusterAuthorizationFailed)
        {
            return error.Error != ErrorCode.SecurityDisabled;
        }
    }

    private async Task<List<Acl>> FindPlaceholdersAsync(IEnumerable<Acl> own, List<Acl> revoked)
    {
        var remaining = own.Except(revoked).ToLookup(Grants.IsBroad);
        var placeholders = revoked
            .Select(acl => (acl.Resource, acl.Name))
            .Except(remaining[false].Select(acl => (acl.Resource, acl.Name)))
            .Where(open => !remaining[true].Any(acl => acl.Resource == open.Resource && Grants.Matches(acl, open.Name)))
            .Select(open => new Acl(open.Resource, open.Name, MirrorKeys.PlaceholderPrincipal, AclOperation.All) { IsDenial = true })
            .ToList();
        return placeholders.Count > 0 && await AllowsEveryoneAsync().ConfigureAwait(false) ? placeholders : [];
    }

    private async Task<bool> AllowsEveryoneAsync()
    {
        var cluster = await local.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false);
        var configs = await Task.WhenAll(
                cluster
                    .Brokers.Where(broker => !broker.IsFenced)
                    .Select(broker => local.Configs.DescribeAsync(ConfigResource.Broker(broker.Id), cancellationToken))
            )
            .ConfigureAwait(false);

        // A hidden value counts as true.
        return configs
            .SelectMany(entries => entries)
            .Any(entry => entry.Name == "allow.everyone.if.no.acl.found" && (!bool.TryParse(entry.Value, out var allows) || allows));
    }

    private async Task<IEnumerable<string>> ListGroupsAsync(Admin admin) =>
        (await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false)).Select(group => group.Id);
}
