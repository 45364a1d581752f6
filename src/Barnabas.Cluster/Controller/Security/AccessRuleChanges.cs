using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Security;

/// <summary>Decides CreateAcls and DeleteAcls. Each ACL and each filter succeeds or fails independently. Stateless.</summary>
public static class AccessRuleChanges
{
    /// <summary>The maximum number of records that one request may write, as in Kafka.</summary>
    public const int RecordsPerRequestMax = 10_000;

    /// <summary>Creates ACLs. An ACL that already exists is left unchanged.</summary>
    public static CreateAclsResponse Decide(ControllerMachine machine, CreateAclsRequest request, Decision<MetadataRecord> decision)
    {
        var principals = request.Creations.Select(asked => asked.Principal).ToHashSet(StringComparer.Ordinal);
        var known = machine.Image.Kept.AccessRights.Where(record => principals.Contains(record.Principal)).Select(AccessRule.Of).ToHashSet();
        var response = new CreateAclsResponse();
        foreach (var asked in request.Creations)
        {
            var refusal = Problem(asked, machine.Image.Features.MetadataVersion);
            if (refusal.IsNone)
            {
                var record = new AccessControlEntryRecord
                {
                    ResourceType = asked.ResourceType,
                    ResourceName = asked.ResourceName,
                    PatternType = asked.ResourcePatternType,
                    Principal = asked.Principal,
                    Host = asked.Host,
                    Operation = asked.Operation,
                    PermissionType = asked.PermissionType,
                };
                if (known.Add(AccessRule.Of(record)))
                {
                    record.Id = machine.Settings.Random.NextUuid();
                    decision.Add(new MetadataRecord(AccessControlEntryRecord.RecordType, 0, record));
                }
            }

            response.Results.Add(new() { ErrorCode = refusal.Error, ErrorMessage = refusal.Message });
        }

        if (decision.Count > RecordsPerRequestMax)
        {
            decision.TakeBack(0);
            return Refused(request, TooMany.Error, TooMany.Message);
        }

        return response;
    }

    /// <summary>Deletes the ACLs that match the filters, and returns them.</summary>
    public static DeleteAclsResponse Decide(ControllerMachine machine, DeleteAclsRequest request, Decision<MetadataRecord> decision)
    {
        var rights = machine.Image.Kept.AccessRights.Select(record => (record.Id, Rule: AccessRule.Of(record))).ToList();
        var removed = new HashSet<Uuid>();
        var response = new DeleteAclsResponse();
        foreach (var asked in request.Filters)
        {
            var result = new DeleteAclsResponse.DeleteAclsFilterResult();
            var filter = AccessFilter.Of(asked);
            foreach (var (id, rule) in rights.Where(right => filter.Matches(right.Rule)))
            {
                if (removed.Add(id))
                {
                    decision.Add(new MetadataRecord(RemoveAccessControlEntryRecord.RecordType, 0, new RemoveAccessControlEntryRecord { Id = id }));
                }

                result.MatchingAcls.Add(new()
                {
                    ResourceType = (sbyte)rule.Kind,
                    ResourceName = rule.Name,
                    PatternType = (sbyte)rule.Pattern,
                    Principal = rule.Principal,
                    Host = rule.Host,
                    Operation = (sbyte)rule.Operation,
                    PermissionType = rule.IsDenial ? AccessRule.Denies : AccessRule.Allows,
                });
            }

            response.FilterResults.Add(result);
        }

        if (decision.Count > RecordsPerRequestMax)
        {
            decision.TakeBack(0);
            return Refused(request, TooMany.Error, TooMany.Message);
        }

        return response;
    }

    /// <summary>Creates the response for a CreateAcls request that fails as a whole.</summary>
    public static CreateAclsResponse Refused(CreateAclsRequest request, ErrorCode error, string? message) => new()
    {
        Results = request.Creations.ConvertAll(_ => new CreateAclsResponse.AclCreationResult { ErrorCode = error, ErrorMessage = message }),
    };

    /// <summary>Creates the response for a DeleteAcls request that fails as a whole.</summary>
    public static DeleteAclsResponse Refused(DeleteAclsRequest request, ErrorCode error, string? message) => new()
    {
        FilterResults = request.Filters.ConvertAll(_ => new DeleteAclsResponse.DeleteAclsFilterResult { ErrorCode = error, ErrorMessage = message }),
    };

    private static readonly Refusal TooMany = new(
        ErrorCode.PolicyViolation, $"A request may change at most {RecordsPerRequestMax} ACLs. Split it into several requests.");

    private static Refusal Problem(CreateAclsRequest.AclCreation asked, MetadataVersion version)
    {
        var (kind, pattern, operation) = ((ResourceKind)asked.ResourceType, (NamePattern)asked.ResourcePatternType, (AccessOperation)asked.Operation);
        var problem = kind == ResourceKind.Cluster && asked.ResourceName != ResourceKinds.ClusterName
                ? $"The only valid name for the CLUSTER resource is {ResourceKinds.ClusterName}"
            : asked.ResourceName.Length == 0 ? "Invalid empty resource name"
            : kind is < ResourceKind.Topic or > ResourceKind.User ? $"Invalid resourceType {NameOf(kind == ResourceKind.Any)}"
            : pattern is not (NamePattern.Literal or NamePattern.Prefixed) ? $"Invalid patternType {NameOf(pattern)}"
            : operation is < AccessOperation.All or > AccessOperation.TwoPhaseCommit ? $"Invalid operation {NameOf(operation == AccessOperation.Any)}"
            : asked.PermissionType is not (AccessRule.Denies or AccessRule.Allows) ? $"Invalid permissionType {NameOf(asked.PermissionType == 1)}"
            : null;
        if (problem is not null)
        {
            return new Refusal(ErrorCode.InvalidRequest, problem);
        }

        if (!asked.Host.Contains('/', StringComparison.Ordinal))
        {
            return Refusal.None;
        }

        return !version.HasNetworkRules
            ? new Refusal(ErrorCode.UnsupportedVersion, $"The host {asked.Host} is a CIDR range, which ACLs support only from metadata.version 32.")
            : !HostRule.TryReadNetwork(asked.Host, out _, out _) ? new Refusal(ErrorCode.InvalidRequest, $"Invalid network {asked.Host}")
            : Refusal.None;
    }

    private static string NameOf(bool isAny) => isAny ? "ANY" : "UNKNOWN";

    private static string NameOf(NamePattern pattern) => pattern switch { NamePattern.Any => "ANY", NamePattern.Match => "MATCH", _ => "UNKNOWN" };
}
