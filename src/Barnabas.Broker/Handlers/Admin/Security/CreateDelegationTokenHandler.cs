using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

/// <summary>Creates a delegation token, which lets an application authenticate without the user's password.</summary>
public sealed class CreateDelegationTokenHandler(AdminContext context)
    : TokenHandler<CreateDelegationTokenRequest, CreateDelegationTokenResponse>(context, ApiKey.CreateDelegationToken)
{
    private const long NoTime = -1;

    /// <inheritdoc/>
    protected override CreateDelegationTokenResponse CreateErrorResponse(CreateDelegationTokenRequest request, ErrorCode error) =>
        new()
        {
            ErrorCode = error,
            IssueTimestampMs = NoTime,
            ExpiryTimestampMs = NoTime,
            MaxTimestampMs = NoTime,
        };

    /// <inheritdoc/>
    protected override IMessage CreateNotAllowedResponse(Request request, CreateDelegationTokenRequest message)
    {
        var (response, principal) = (
            CreateErrorResponse(message, ErrorCode.DelegationTokenRequestNotAllowed),
            request.Connection.Principal
        );
        (response.PrincipalType, response.PrincipalName) = (principal.Type, principal.Name);
        if (request.ApiVersion >= 3)
        {
            (response.TokenRequesterPrincipalType, response.TokenRequesterPrincipalName) = (principal.Type, principal.Name);
        }

        return response;
    }

    /// <inheritdoc/>
    protected override void Respond(Request request, CreateDelegationTokenRequest message, CreateDelegationTokenResponse response)
    {
        if (request.ApiVersion < 3)
        {
            (response.TokenRequesterPrincipalType, response.TokenRequesterPrincipalName) = ("", "");
        }

        base.Respond(request, message, response);
    }
}
