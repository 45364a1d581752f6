using Barnabas.Base;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for delegation token requests. Stateless.</summary>
internal static class TokenRules
{
    /// <summary>Any principal may create a token for itself. A token for another owner requires CreateTokens on that user.</summary>
    public static RequestAuthorization Create(Permissions permissions, CreateDelegationTokenRequest request)
    {
        var type = request.OwnerPrincipalType;
        var name = request.OwnerPrincipalName;
        var isForAnother = name is { Length: > 0 } && new Principal(type ?? Principal.UserType, name) != permissions.Caller.Principal;
        return !isForAnother || permissions.Authorize(AclOperationCode.CreateTokens, ResourceKind.User, $"{type}:{name}")
            ? RequestAuthorization.Allowed
            : RequestAuthorization.Denied(
                new CreateDelegationTokenResponse
                {
                    ErrorCode = ErrorCode.DelegationTokenAuthorizationFailed,
                    PrincipalType = type!,
                    PrincipalName = name!,
                    TokenRequesterPrincipalType = permissions.Caller.Principal.Type,
                    TokenRequesterPrincipalName = permissions.Caller.Principal.Name,
                    IssueTimestampMs = -1,
                    ExpiryTimestampMs = -1,
                    MaxTimestampMs = -1,
                }
            );
    }

    /// <summary>
    /// A principal sees the tokens that it owns, requested or may renew. Other tokens require a permission on the token or its owner.
    /// </summary>
    public static RequestAuthorization Describe(Permissions permissions, DescribeDelegationTokenRequest request) =>
        RequestAuthorization.WithAmendment<DescribeDelegationTokenResponse>(response =>
            response.Tokens.RemoveAll(token =>
                !IsCaller(permissions, token.PrincipalType, token.PrincipalName)
                && !IsCaller(permissions, token.TokenRequesterPrincipalType, token.TokenRequesterPrincipalName)
                && !token.Renewers.Exists(renewer => IsCaller(permissions, renewer.PrincipalType, renewer.PrincipalName))
                && !permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.DelegationToken, token.TokenId)
                && !permissions.IsAllowed(
                    AclOperationCode.DescribeTokens,
                    ResourceKind.User,
                    $"{token.PrincipalType}:{token.PrincipalName}"
                )
            )
        );

    private static bool IsCaller(Permissions permissions, string type, string name) =>
        permissions.Caller.Principal == new Principal(type, name);
}
