using Barnabas.Base;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for delegation token requests. Stateless.</summary>
internal static class TokenRules
{
    /// <summary>Any principal may create a token for itself. A token for another owner requires CreateTokens on that user.</summary>
    public static Admission Create(Permissions who, CreateDelegationTokenRequest asked)
    {
        var (type, name) = (asked.OwnerPrincipalType, asked.OwnerPrincipalName);
        var isForAnother = name is { Length: > 0 } && new Principal(type ?? Principal.UserType, name) != who.Caller.Principal;
        return !isForAnother || who.May(AccessOperation.CreateTokens, ResourceKind.User, $"{type}:{name}") ? Admission.Whole
            : Admission.Refused(new CreateDelegationTokenResponse
            {
                ErrorCode = ErrorCode.DelegationTokenAuthorizationFailed,
                PrincipalType = type!,
                PrincipalName = name!,
                TokenRequesterPrincipalType = who.Caller.Principal.Type,
                TokenRequesterPrincipalName = who.Caller.Principal.Name,
                IssueTimestampMs = -1,
                ExpiryTimestampMs = -1,
                MaxTimestampMs = -1,
            });
    }

    /// <summary>
    /// A principal sees the tokens that it owns, requested or may renew. Other tokens require a permission on the token or its owner.
    /// </summary>
    public static Admission Describe(Permissions who, DescribeDelegationTokenRequest asked) =>
        Admission.With<DescribeDelegationTokenResponse>(answer => answer.Tokens.RemoveAll(token =>
            !IsHim(who, token.PrincipalType, token.PrincipalName)
            && !IsHim(who, token.TokenRequesterPrincipalType, token.TokenRequesterPrincipalName)
            && !token.Renewers.Exists(renewer => IsHim(who, renewer.PrincipalType, renewer.PrincipalName))
            && !who.Has(AccessOperation.Describe, ResourceKind.DelegationToken, token.TokenId)
            && !who.Has(AccessOperation.DescribeTokens, ResourceKind.User, $"{token.PrincipalType}:{token.PrincipalName}")));

    private static bool IsHim(Permissions who, string type, string name) => who.Caller.Principal == new Principal(type, name);
}
