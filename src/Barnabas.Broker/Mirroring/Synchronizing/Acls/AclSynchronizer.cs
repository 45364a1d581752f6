using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Cluster;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing.Acls;

/// <summary>
/// Copies the source's ACLs for the mirrored topics and groups, and deletes the copies of revoked ones. Any other ACL that the source lacks
/// is only reported. Stateless.
/// </summary>
internal static class AclSynchronizer
{
    private const int AclsPerRequest = 1_000;
    private const sbyte Any = 1;

    /// <summary>Runs one round, if the mirror copies ACLs, has read-only topics, and <paramref name="address"/> is not null.</summary>
    public static async Procedure RunAsync(SyncContext context, HostAndPort? address, List<MirrorTopic> topics, IEnumerable<string> groups)
    {
        if (!context.Config.CopiesAcls || address is null || MirrorTopic.FindAll(context.Local.Image, context.Config.Name).Count == 0)
        {
            return;
        }

        var request = new DescribeAclsRequest
        {
            ResourceTypeFilter = Any,
            ResourceNameFilter = null,
            PatternTypeFilter = Any,
            PrincipalFilter = null,
            HostFilter = null,
            Operation = Any,
            PermissionType = Any,
        };
        var response = await context.SendAsync<DescribeAclsResponse>(address, request);
        context.Result.AddError(
            response?.ErrorCode switch
            {
                null or ErrorCode.None => null,
                ErrorCode.ClusterAuthorizationFailed =>
                    "to copy ACLs, the mirror's principal needs the Describe permission on the source cluster",
                ErrorCode.SecurityDisabled => "cannot copy ACLs, because the source has no authorizer",
                { } other => $"cannot read the source's ACLs: {other.ProtocolName()}",
            }
        );
        if (
            response is { ErrorCode: ErrorCode.None }
            && context.IsActive()
            && topics.TrueForAll(topic => topic.IsCurrent(context.Local.Image))
        )
        {
            var source = response.Resources.SelectMany(
                resource => resource.Acls,
                (resource, acl) =>
                    new AclEntry(
                        (ResourceKind)resource.ResourceType,
                        resource.ResourceName,
                        (NamePattern)resource.PatternType,
                        acl.Principal,
                        acl.Host,
                        (AclOperationCode)acl.Operation,
                        acl.PermissionType == AclEntry.Deny
                    )
            );
            await CopyAsync(context, [.. source], topics, groups);
        }
    }

    private static async Procedure CopyAsync(
        SyncContext context,
        List<AclEntry> source,
        List<MirrorTopic> topics,
        IEnumerable<string> sourceGroups
    )
    {
        var image = context.Local.Image;
        var selectsGroup = context.Config.CreateMatcher(MirrorKeys.Groups);
        var ledger = new AclLedger(image, context.Config.Name);
        var local = image.Security.Acls.Select(AclEntry.From).ToHashSet();
        var copies = local.Where(ledger.Contains).ToHashSet();
        var mirrored = image
            .Configs.GetMirrorTopics()
            .Where(found => found.Settings.Mirror == context.Config.Name)
            .ToLookup(found => found.Settings.State is MirrorState.Promoting or MirrorState.Promoted, found => found.Topic);
        var deleted = copies.Where(acl => acl.Kind == ResourceKind.Topic && image.Topics.Find(acl.Name) is null).Select(acl => acl.Name);
        var names = mirrored[false].Concat(deleted).ToHashSet();

        // After an error, the list of the source's groups may be incomplete. Without a topic to follow, it is not read.
        var earlierGroups = copies.Where(acl => acl.Kind == ResourceKind.Group && (context.Result.Error is not null || topics.Count == 0));
        var granted = source.Where(acl => acl is { Kind: ResourceKind.Group, IsDenial: false } && !AclScope.IsBroad(acl));
        var scope = new AclScope(
            names,
            sourceGroups.Concat(earlierGroups.Select(acl => acl.Name)).Where(selectsGroup.Invoke).ToHashSet(),
            granted.Select(acl => acl.Name).Where(selectsGroup.Invoke).ToHashSet(),
            selectsGroup
        );
        var wanted = source.SelectMany(scope.Narrow).ToHashSet();
        var missing = wanted.Except(local.SelectMany(scope.Narrow)).ToList();
        var revoked = copies.Where(acl => scope.Narrow(acl).Except(wanted).Any()).ToList();

        // The source's topic of that name may be another one, so access to a topic that does not follow it is only restricted.
        var stopped = names.Except(topics.Select(topic => topic.Name)).ToHashSet();
        missing.RemoveAll(acl => acl is { Kind: ResourceKind.Topic, IsDenial: false } && stopped.Contains(acl.Name));
        revoked.RemoveAll(acl => acl is { Kind: ResourceKind.Topic, IsDenial: true } && stopped.Contains(acl.Name));
        var allowsEveryone = context.Local.Broker.Config.Authorization.Settings.AllowsIfNoAclFound;
        if (mirrored[true].FirstOrDefault() is { } promoted)
        {
            LimitGroupChanges(context, promoted, new PromotedReaders(mirrored[true].ToHashSet(), local, allowsEveryone), missing, revoked);
        }

        if (allowsEveryone && revoked.Count > 0)
        {
            KeepResourcesClosed(context, source, local, missing, revoked);
        }

        NoteOwnAcls(context, local.Except(copies), source, scope, wanted);

        // A grant that both clusters have counts as a copy, because an earlier version or the mirror in the other direction may have
        // created it. The ledger is written first, so that it has every copy after a crash.
        var changes = ledger.GetChanges(copies.Concat(missing).Concat(wanted.Where(acl => !acl.IsDenial && local.Contains(acl))));
        var error = changes.Count == 0 ? default : await context.Local.SetConfigsAsync(ConfigResource.ClusterDefault, changes);
        if (error.Error.IsRetriable())
        {
            context.Result.AddError("cannot record the copied ACLs", error);
            return;
        }

        // An older controller rejects the ledger. A grant that is not recorded would outlast its revocation.
        const string Rejection = "the controller, which may run an earlier version, rejects the record of the copied ACLs";
        if (!error.IsNone && missing.RemoveAll(acl => !acl.IsDenial) > 0)
        {
            context.Result.AddError($"new grants are not copied, because {Rejection}", error);
        }
        else if (!error.IsNone)
        {
            context.Result.AddNote("", $"revoked ACLs may stay, because {Rejection}: {error.Message ?? error.Error.ProtocolName()}");
        }

        await ApplyAsync(context, missing, revoked);
    }

    // After a promotion, access to groups is only restricted, and only for the principals that have not moved to this cluster.
    private static void LimitGroupChanges(
        SyncContext context,
        string promoted,
        PromotedReaders readers,
        List<AclEntry> missing,
        List<AclEntry> revoked
    )
    {
        if (
            missing.RemoveAll(acl => acl.Kind == ResourceKind.Group && (!acl.IsDenial || readers.AreAffectedBy(acl)))
                + revoked.RemoveAll(acl => acl is { Kind: ResourceKind.Group, IsDenial: true })
            > 0
        )
        {
            context.Result.AddNote("", $"the ACLs of groups are not copied, because the topic '{promoted}' is promoted");
        }

        var kept = revoked.Where(acl => acl.Kind == ResourceKind.Group && readers.AreAffectedBy(acl)).ToHashSet();
        revoked.RemoveAll(kept.Contains);
        foreach (var acl in kept)
        {
            context.Result.AddNote("", $"an ACL that the source lacks is kept, because its principal can read a promoted topic: {acl}");
        }
    }

    // The last ACLs of a resource wait for a placeholder. That counts as a revoked copy, so it is deleted once there is another ACL.
    private static void KeepResourcesClosed(
        SyncContext context,
        List<AclEntry> source,
        HashSet<AclEntry> local,
        List<AclEntry> missing,
        List<AclEntry> revoked
    )
    {
        var remaining = local.Except(revoked).ToLookup(AclScope.IsBroad);
        var closed = remaining[false].Select(acl => (acl.Kind, acl.Name)).ToHashSet();
        var groupPatterns = source.FindAll(acl => acl.Kind == ResourceKind.Group && AclScope.IsBroad(acl));
        var kept = new HashSet<AclEntry>();
        foreach (var acls in revoked.GroupBy(acl => (acl.Kind, acl.Name)).Where(acls => !closed.Contains(acls.Key)))
        {
            // A group that has expired in the source has lost no ACL there. Placeholders for such groups would accumulate without limit.
            var (kind, name) = acls.Key;
            var hasExpired = acls.All(acl =>
                groupPatterns.Exists(pattern =>
                    pattern.MatchesName(name) && pattern with { Name = name, Pattern = NamePattern.Literal } == acl
                )
            );
            if (hasExpired || remaining[true].Any(acl => acl.Kind == kind && acl.MatchesName(name)))
            {
                continue;
            }

            var placeholder = new AclEntry(
                kind,
                name,
                NamePattern.Literal,
                MirrorKeys.PlaceholderPrincipal,
                AclEntry.Wildcard,
                AclOperationCode.All,
                IsDenial: true
            );
            if (local.Contains(placeholder))
            {
                kept.Add(placeholder);
                context.Result.AddNote("", $"this ACL keeps allow.everyone.if.no.acl.found from opening its resource: {placeholder}");
            }
            else
            {
                kept.UnionWith(acls);
                missing.Remove(placeholder);
                missing.Add(placeholder);
                context.Result.IsIncomplete = true;
            }
        }

        revoked.RemoveAll(kept.Contains);
    }

    private static void NoteOwnAcls(
        SyncContext context,
        IEnumerable<AclEntry> own,
        List<AclEntry> source,
        AclScope scope,
        HashSet<AclEntry> wanted
    )
    {
        var image = context.Local.Image;
        foreach (var acl in own)
        {
            if (scope.Narrow(acl).Except(wanted).Any())
            {
                context.Result.AddNote("", $"the source does not have this ACL: {acl}");
            }
            else if (
                acl is { Kind: ResourceKind.Topic, IsDenial: false }
                && AclScope.IsBroad(acl)
                && source.Contains(acl)
                && image.Topics.All.FirstOrDefault(topic =>
                    acl.MatchesName(topic.Name)
                    && !TopicNames.HoldsBrokerState(topic.Name)
                    && image.Configs.FindMirrorTopic(topic.Name) is null
                )
                    is { } opened
            )
            {
                context.Result.AddNote("", $"this ACL may be a copy, and also applies to this cluster's own topic '{opened.Name}': {acl}");
            }
        }
    }

    // Takes one step. The steps that restrict access come first, so that a grant never applies without its denials.
    private static async Procedure ApplyAsync(SyncContext context, List<AclEntry> missing, List<AclEntry> revoked)
    {
        (bool Creates, List<AclEntry> Acls)[] steps =
        [
            (false, revoked.FindAll(acl => !acl.IsDenial)),
            (true, missing.FindAll(acl => acl.IsDenial)),
            (true, missing.FindAll(acl => !acl.IsDenial)),
            (false, revoked.FindAll(acl => acl.IsDenial)),
        ];
        if (Array.Find(steps, step => step.Acls.Count > 0) is not (var creates, { } all))
        {
            return;
        }

        // A mirror never creates an ACL that can apply to this cluster's own resources.
        var acls = all.Take(AclsPerRequest).ToList();
        Check.That(!creates || !acls.Exists(AclScope.IsBroad));
        context.Result.IsIncomplete |= acls.Count < missing.Count + revoked.Count;
        if (creates)
        {
            var request = new CreateAclsRequest { Creations = acls.ConvertAll(ToCreation) };
            var (response, error) = await context.Local.SendToControllerAsync<CreateAclsResponse>(request);
            Report("create", error, response?.Results.Select(each => new ApiError(each.ErrorCode, each.ErrorMessage)));
        }
        else
        {
            var request = new DeleteAclsRequest { Filters = acls.ConvertAll(ToFilter) };
            var (response, error) = await context.Local.SendToControllerAsync<DeleteAclsResponse>(request);
            Report("delete", error, response?.FilterResults.Select(each => new ApiError(each.ErrorCode, each.ErrorMessage)));
        }

        void Report(string verb, ErrorCode error, IEnumerable<ApiError>? results) =>
            context.Result.AddError($"cannot {verb} an ACL", results?.FirstOrDefault(each => !each.IsNone) ?? new ApiError(error, null));
    }

    private static DeleteAclsRequest.DeleteAclsFilter ToFilter(AclEntry acl) =>
        new()
        {
            ResourceTypeFilter = (sbyte)acl.Kind,
            ResourceNameFilter = acl.Name,
            PatternTypeFilter = (sbyte)acl.Pattern,
            PrincipalFilter = acl.Principal,
            HostFilter = acl.Host,
            Operation = (sbyte)acl.Operation,
            PermissionType = acl.IsDenial ? AclEntry.Deny : AclEntry.Allow,
        };

    private static CreateAclsRequest.AclCreation ToCreation(AclEntry acl) =>
        new()
        {
            ResourceType = (sbyte)acl.Kind,
            ResourceName = acl.Name,
            ResourcePatternType = (sbyte)acl.Pattern,
            Principal = acl.Principal,
            Host = acl.Host,
            Operation = (sbyte)acl.Operation,
            PermissionType = acl.IsDenial ? AclEntry.Deny : AclEntry.Allow,
        };
}
