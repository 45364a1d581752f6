using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

/// <summary>Lists the delegation tokens that the principal may describe, including their HMACs.</summary>
public sealed class DescribeDelegationTokenHandler(AdminContext context)
    : MessageHandler<DescribeDelegationTokenRequest>(ApiKey.DescribeDelegationToken)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeDelegationTokenRequest message)
    {
        var settings = context.Config().Tokens;
        var error =
            !CreateDelegationTokenHandler.AllowsTokenRequests(request.Connection) ? ErrorCode.DelegationTokenRequestNotAllowed
            : settings is null ? ErrorCode.DelegationTokenAuthDisabled
            : ErrorCode.None;
        request.Complete(
            new DescribeDelegationTokenResponse
            {
                ErrorCode = error,
                Tokens =
                    error != ErrorCode.None
                        ? []
                        :
                        [
                            .. context
                                .Image.Security.DelegationTokens.Where(token => MatchesFilter(message, token))
                                .Select(token => Describe(token, settings!.Keys, request.ApiVersion)),
                        ],
            }
        );
    }

    private static bool MatchesFilter(DescribeDelegationTokenRequest request, DelegationTokenRecord token) =>
        request.Owners is null
        || request.Owners.Exists(owner =>
            DelegationTokens.IsOwnerOrRenewer(token, new Principal(owner.PrincipalType, owner.PrincipalName))
        );

    private static DescribeDelegationTokenResponse.DescribedDelegationToken Describe(
        DelegationTokenRecord token,
        TokenKeys keys,
        short version
    )
    {
        var owner = DelegationTokens.ParsePrincipal(token.Owner);
        var requester = DelegationTokens.ParsePrincipal(token.Requester);
        return new()
        {
            PrincipalType = owner.Type,
            PrincipalName = owner.Name,
            TokenRequesterPrincipalType = version >= 3 ? requester.Type : "",
            TokenRequesterPrincipalName = version >= 3 ? requester.Name : "",
            IssueTimestamp = token.IssueTimestamp,
            ExpiryTimestamp = token.ExpirationTimestamp,
            MaxTimestamp = token.MaxTimestamp,
            TokenId = token.TokenId,
            Hmac = keys.ComputeHmac(token.TokenId),
            Renewers =
            [
                .. token
                    .Renewers.Select(DelegationTokens.ParsePrincipal)
                    .Select(renewer => new DescribeDelegationTokenResponse.DescribedDelegationTokenRenewer
                    {
                        PrincipalType = renewer.Type,
                        PrincipalName = renewer.Name,
                    }),
            ],
        };
    }
}
