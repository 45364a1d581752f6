using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>
/// Copies the source's ACLs that apply to the mirrored topics and groups. It never deletes an ACL, and reports those that the source lacks
/// instead. Stateless.
/// </summary>
internal static class AclSynchronizer
{
    private const int AclsPerRequest = 1_000;
    private const sbyte Any = 1;

    /// <summary>Runs one round, if the mirror copies ACLs and <paramref name="address"/> is a source broker.</summary>
    public static void Run(
        SyncContext context, HostAndPort? address, List<MirrorTopic> topics, IReadOnlyCollection<string> groups, Action done)
    {
        if (!context.Config.CopiesAcls || address is null)
        {
            done();
            return;
        }

        var request = new DescribeAclsRequest
        {
            ResourceTypeFilter = Any, ResourceNameFilter = null, PatternTypeFilter = Any, PrincipalFilter = null, HostFilter = null,
            Operation = Any, PermissionType = Any,
        };
        context.Source.Send<DescribeAclsResponse>(address, request, context.Local.Loop, (response, error) =>
        {
            if (response is { ErrorCode: ErrorCode.None } && context.IsActive())
            {
                Copy(context, response, CreateFilter(context, topics, groups), done);
                return;
            }

            context.Result.AddError(error ?? response!.ErrorCode switch
            {
                ErrorCode.None => null,
                ErrorCode.ClusterAuthorizationFailed =>
                    "to copy ACLs, the mirror's principal needs the Describe permission on the source cluster",
                ErrorCode.SecurityDisabled => "cannot copy ACLs, because the source has no authorizer",
                var other => $"cannot read the source's ACLs: {other.ProtocolName()}",
            });
            done();
        });
    }

    private static Func<AclEntry, bool> CreateFilter(SyncContext context, List<MirrorTopic> topics, IReadOnlyCollection<string> groups)
    {
        var (names, isGroup) = (topics.Select(topic => topic.Name).ToHashSet(), context.Config.CreateMatcher(MirrorKeys.Groups));
        return acl => acl.Kind switch
        {
            ResourceKind.Topic when acl is { Pattern: NamePattern.Literal, Name: not AclEntry.Wildcard } => names.Contains(acl.Name),
            ResourceKind.Topic => names.Any(acl.MatchesName),
            ResourceKind.Group => isGroup(acl.Name) || groups.Any(group => isGroup(group) && acl.MatchesName(group)),
            _ => false,
        };
    }

    private static void Copy(SyncContext context, DescribeAclsResponse response, Func<AclEntry, bool> applies, Action done)
    {
        var source = response.Resources.SelectMany(resource => resource.Acls, (resource, acl) => new AclEntry(
            (ResourceKind)resource.ResourceType, resource.ResourceName, (NamePattern)resource.PatternType, acl.Principal, acl.Host,
            (AclOperationCode)acl.Operation, acl.PermissionType == AclEntry.Deny)).Where(applies).ToList();
        var local = context.Local.Image.Security.Acls.Select(AclEntry.From).Where(applies).ToList();
        foreach (var acl in local.Except(source))
        {
            context.Result.AddNote("", "the source does not have this ACL: "
                + $"{(acl.IsDenial ? "deny" : "allow")} {acl.Principal} {acl.Operation} "
                + $"on {acl.Kind} '{acl.Name}'{(acl.Pattern == NamePattern.Prefixed ? " (prefixed)" : "")} from host {acl.Host}");
        }

        // Denials come first, so that a grant never applies without them.
        SyncContext.ForEach(source.Except(local).OrderBy(acl => !acl.IsDenial).Chunk(AclsPerRequest).Take(1), (acls, next) =>
        {
            context.Result.IsIncomplete |= acls.Length == AclsPerRequest;
            var request = new CreateAclsRequest { Creations = [.. acls.Select(ToCreation)] };
            context.Local.SendToController<CreateAclsResponse>(request, (result, error) =>
            {
                var failed = result?.Results.Find(created => created.ErrorCode != ErrorCode.None);
                context.Result.AddError(result is not null && failed is null ? null
                    : $"cannot create an ACL: {failed?.ErrorMessage ?? (failed?.ErrorCode ?? error).ProtocolName()}");
                next();
            });
        }, done);
    }

    private static CreateAclsRequest.AclCreation ToCreation(AclEntry acl) => new()
    {
        ResourceType = (sbyte)acl.Kind, ResourceName = acl.Name, ResourcePatternType = (sbyte)acl.Pattern, Principal = acl.Principal,
        Host = acl.Host, Operation = (sbyte)acl.Operation, PermissionType = acl.IsDenial ? AclEntry.Deny : AclEntry.Allow,
    };
}
