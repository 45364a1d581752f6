using Barnabas.Base;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>What requests about delegation tokens ask for. Stateless.</summary>
internal static class TokenRules
{
    /// <summary>Everybody may have a token for himself; one for somebody else needs a right on that user.</summary>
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

    /// <summary>Everybody sees the tokens that are his or that he may renew; others with a right on the token or on its owner.</summary>
    public static Admission Describe(Permissions who, DescribeDelegationTokenRequest asked) =>
        Admission.With<DescribeDelegationTokenResponse>(answer => answer.Tokens.RemoveAll(token =>
            !IsHim(who, token.PrincipalType, token.PrincipalName)
            && !IsHim(who, token.TokenRequesterPrincipalType, token.TokenRequesterPrincipalName)
            && !token.Renewers.Exists(renewer => IsHim(who, renewer.PrincipalType, renewer.PrincipalName))
            && !who.Has(AccessOperation.Describe, ResourceKind.DelegationToken, token.TokenId)
            && !who.Has(AccessOperation.DescribeTokens, ResourceKind.User, $"{token.PrincipalType}:{token.PrincipalName}")));

    private static bool IsHim(Permissions who, string type, string name) => who.Caller.Principal == new Principal(type, name);
}
