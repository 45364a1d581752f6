using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages access control lists (ACLs). Immutable.</summary>
public sealed class AclAdmin
{
    private const sbyte Any = 1,
        Literal = 3,
        Prefixed = 4,
        Deny = 2,
        Allow = 3;
    private readonly AdminCalls _calls;

    internal AclAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists all ACLs, sorted by resource.</summary>
    /// <exception cref="BarnabasException">The cluster has no authorizer, or the principal may not describe ACLs.</exception>
    public async Task<IReadOnlyList<Acl>> ListAsync(CancellationToken cancel = default)
    {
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
        var reply = await _calls
            .SendAsync<DescribeAclsResponse>(
                RequestTarget.Any,
                request,
                "ACLs",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return
        [
            .. reply
                .Resources.SelectMany(
                    resource => resource.Acls,
                    (resource, acl) =>
                        new Acl((AclResource)resource.ResourceType, resource.ResourceName, acl.Principal, (AclOperation)acl.Operation)
                        {
                            IsPrefix = resource.PatternType == Prefixed,
                            Host = acl.Host,
                            IsDenial = acl.PermissionType == Deny,
                        }
                )
                .OrderBy(acl => acl.Resource)
                .ThenBy(acl => acl.Name, StringComparer.Ordinal)
                .ThenBy(acl => acl.Principal, StringComparer.Ordinal)
                .ThenBy(acl => acl.Operation)
                .ThenBy(acl => acl.Host, StringComparer.Ordinal),
        ];
    }

    /// <summary>Creates ACLs. An ACL that already exists is not an error.</summary>
    /// <exception cref="AdminException">Some ACLs could not be created.</exception>
    public async Task AddAsync(IReadOnlyList<Acl> acls, CancellationToken cancel = default)
    {
        var request = new CreateAclsRequest
        {
            Creations =
            [
                .. acls.Select(acl => new CreateAclsRequest.AclCreation
                {
                    ResourceType = (sbyte)acl.Resource,
                    ResourceName = acl.Name,
                    ResourcePatternType = acl.IsPrefix ? Prefixed : Literal,
                    Principal = acl.Principal,
                    Host = acl.Host,
                    Operation = (sbyte)acl.Operation,
                    PermissionType = acl.IsDenial ? Deny : Allow,
                }),
            ],
        };
        var reply = await _calls
            .SendAsync<CreateAclsResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                response => AdminCalls.GetSharedError(response.Results.Select(result => result.ErrorCode)),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        foreach (var (acl, result) in acls.Zip(reply.Results))
        {
            failures.Check(Describe(acl), result.ErrorCode, result.ErrorMessage);
        }

        failures.ThrowIfAny();
    }

    /// <summary>Deletes ACLs, and returns those that existed.</summary>
    /// <exception cref="AdminException">Some ACLs could not be deleted.</exception>
    public async Task<IReadOnlyList<Acl>> RemoveAsync(IReadOnlyList<Acl> acls, CancellationToken cancel = default)
    {
        var request = new DeleteAclsRequest
        {
            Filters =
            [
                .. acls.Select(acl => new DeleteAclsRequest.DeleteAclsFilter
                {
                    ResourceTypeFilter = (sbyte)acl.Resource,
                    ResourceNameFilter = acl.Name,
                    PatternTypeFilter = acl.IsPrefix ? Prefixed : Literal,
                    PrincipalFilter = acl.Principal,
                    HostFilter = acl.Host,
                    Operation = (sbyte)acl.Operation,
                    PermissionType = acl.IsDenial ? Deny : Allow,
                }),
            ],
        };
        var reply = await _calls
            .SendAsync<DeleteAclsResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                response => AdminCalls.GetSharedError(response.FilterResults.Select(result => result.ErrorCode)),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        var removed = new List<Acl>();
        foreach (var (acl, result) in acls.Zip(reply.FilterResults))
        {
            if (failures.Check(Describe(acl), result.ErrorCode, result.ErrorMessage) && result.MatchingAcls.Count > 0)
            {
                removed.Add(acl);
            }
        }

        failures.ThrowIfAny();
        return removed;
    }

    private static string Describe(Acl acl) => $"{acl.Principal} {acl.Operation} on {acl.Resource} {acl.Name}{(acl.IsPrefix ? "*" : "")}";
}
