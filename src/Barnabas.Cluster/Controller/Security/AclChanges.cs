using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Security;

/// <summary>Decides CreateAcls and DeleteAcls. Each ACL and each filter succeeds or fails independently. Stateless.</summary>
public static class AclChanges
{
    /// <summary>The maximum number of records that one request may write, as in Kafka.</summary>
    public const int MaxRecordsPerRequest = 10_000;

    /// <summary>Creates ACLs. An ACL that already exists is left unchanged.</summary>
    public static CreateAclsResponse Decide(
        ControllerStateMachine stateMachine,
        CreateAclsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var principals = request.Creations.Select(requested => requested.Principal).ToHashSet(StringComparer.Ordinal);
        var known = stateMachine
            .Image.Security.Acls.Where(record => principals.Contains(record.Principal))
            .Select(AclEntry.From)
            .ToHashSet();
        var response = new CreateAclsResponse();
        foreach (var requested in request.Creations)
        {
            var error = Validate(requested, stateMachine.Image.Features.MetadataVersion);
            if (error.IsNone)
            {
                var record = new AccessControlEntryRecord
                {
                    ResourceType = requested.ResourceType,
                    ResourceName = requested.ResourceName,
                    PatternType = requested.ResourcePatternType,
                    Principal = requested.Principal,
                    Host = requested.Host,
                    Operation = requested.Operation,
                    PermissionType = requested.PermissionType,
                };
                if (known.Add(AclEntry.From(record)))
                {
                    record.Id = stateMachine.Settings.Random.NextUuid();
                    decision.Add(new MetadataRecord(AccessControlEntryRecord.RecordType, 0, record));
                }
            }

            response.Results.Add(new() { ErrorCode = error.Error, ErrorMessage = error.Message });
        }

        if (decision.Count > MaxRecordsPerRequest)
        {
            decision.Truncate(0);
            return CreateErrorResponse(request, TooMany.Error, TooMany.Message);
        }

        return response;
    }

    /// <summary>Deletes the ACLs that match the filters, and returns them.</summary>
    public static DeleteAclsResponse Decide(
        ControllerStateMachine stateMachine,
        DeleteAclsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var acls = stateMachine.Image.Security.Acls.Select(record => (record.Id, Rule: AclEntry.From(record))).ToList();
        var removed = new HashSet<Uuid>();
        var response = new DeleteAclsResponse();
        foreach (var requested in request.Filters)
        {
            var result = new DeleteAclsResponse.DeleteAclsFilterResult();
            var filter = AclFilter.From(requested);
            foreach (var (id, acl) in acls.Where(entry => filter.Matches(entry.Rule)))
            {
                if (removed.Add(id))
                {
                    decision.Add(
                        new MetadataRecord(RemoveAccessControlEntryRecord.RecordType, 0, new RemoveAccessControlEntryRecord { Id = id })
                    );
                }

                result.MatchingAcls.Add(
                    new()
                    {
                        ResourceType = (sbyte)acl.Kind,
                        ResourceName = acl.Name,
                        PatternType = (sbyte)acl.Pattern,
                        Principal = acl.Principal,
                        Host = acl.Host,
                        Operation = (sbyte)acl.Operation,
                        PermissionType = acl.IsDenial ? AclEntry.Deny : AclEntry.Allow,
                    }
                );
            }

            response.FilterResults.Add(result);
        }

        if (decision.Count > MaxRecordsPerRequest)
        {
            decision.Truncate(0);
            return CreateErrorResponse(request, TooMany.Error, TooMany.Message);
        }

        return response;
    }

    /// <summary>Creates the response for a CreateAcls request that fails as a whole.</summary>
    public static CreateAclsResponse CreateErrorResponse(CreateAclsRequest request, ErrorCode error, string? message) =>
        new()
        {
            Results = request.Creations.ConvertAll(_ => new CreateAclsResponse.AclCreationResult
            {
                ErrorCode = error,
                ErrorMessage = message,
            }),
        };

    /// <summary>Creates the response for a DeleteAcls request that fails as a whole.</summary>
    public static DeleteAclsResponse CreateErrorResponse(DeleteAclsRequest request, ErrorCode error, string? message) =>
        new()
        {
            FilterResults = request.Filters.ConvertAll(_ => new DeleteAclsResponse.DeleteAclsFilterResult
            {
                ErrorCode = error,
                ErrorMessage = message,
            }),
        };

    private static readonly ApiError TooMany = new(
        ErrorCode.PolicyViolation,
        $"A request may change at most {MaxRecordsPerRequest} ACLs. Split it into several requests."
    );

    private static ApiError Validate(CreateAclsRequest.AclCreation requested, MetadataVersion version) =>
        FindInvalidField(requested) is { } problem
            ? new ApiError(ErrorCode.InvalidRequest, problem)
            : ValidateHost(requested.Host, version.HasCidrAcls);

    /// <summary>Validates the host of a new ACL.</summary>
    public static ApiError ValidateHost(string host, bool hasNetworks)
    {
        if (!host.Contains('/', StringComparison.Ordinal))
        {
            return ApiError.None;
        }

        return !hasNetworks
                ? new ApiError(
                    ErrorCode.UnsupportedVersion,
                    $"The host {host} is a CIDR range, which ACLs support only from metadata.version 32. "
                        + "Use an IP address, or upgrade metadata.version."
                )
            : !AclHost.TryReadNetwork(host, out _, out _) ? new ApiError(ErrorCode.InvalidRequest, $"Invalid network {host}")
            : ApiError.None;
    }

    private static string? FindInvalidField(CreateAclsRequest.AclCreation requested)
    {
        var kind = (ResourceKind)requested.ResourceType;
        var pattern = (NamePattern)requested.ResourcePatternType;
        var operation = (AclOperationCode)requested.Operation;
        if (kind == ResourceKind.Cluster && requested.ResourceName != ResourceKinds.ClusterName)
        {
            return $"The cluster ACL names '{requested.ResourceName}'. Use '{ResourceKinds.ClusterName}' instead.";
        }

        if (requested.ResourceName.Length == 0)
        {
            return "Invalid empty resource name";
        }

        if (kind is < ResourceKind.Topic or > ResourceKind.User)
        {
            return $"Invalid resourceType {GetName(kind == ResourceKind.Any)}";
        }

        if (pattern is not (NamePattern.Literal or NamePattern.Prefixed))
        {
            return $"Invalid patternType {GetName(pattern)}";
        }

        if (operation is < AclOperationCode.All or > AclOperationCode.TwoPhaseCommit)
        {
            return $"Invalid operation {GetName(operation == AclOperationCode.Any)}";
        }

        return requested.PermissionType is not (AclEntry.Deny or AclEntry.Allow)
            ? $"Invalid permissionType {GetName(requested.PermissionType == 1)}"
            : null;
    }

    private static string GetName(bool isAny) => isAny ? "ANY" : "UNKNOWN";

    private static string GetName(NamePattern pattern) =>
        pattern switch
        {
            NamePattern.Any => "ANY",
            NamePattern.Match => "MATCH",
            _ => "UNKNOWN",
        };
}
