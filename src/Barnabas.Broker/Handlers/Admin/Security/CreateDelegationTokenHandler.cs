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
        var response = CreateErrorResponse(message, ErrorCode.DelegationTokenRequestNotAllowed);
        var principal = request.Connection.Principal;
        response.PrincipalType = principal.Type;
        response.PrincipalName = principal.Name;
        if (request.ApiVersion >= 3)
        {
            response.TokenRequesterPrincipalType = principal.Type;
            response.TokenRequesterPrincipalName = principal.Name;
        }

        return response;
    }

    /// <inheritdoc/>
    protected override void Respond(Request request, CreateDelegationTokenRequest message, CreateDelegationTokenResponse response)
    {
        if (request.ApiVersion < 3)
        {
            response.TokenRequesterPrincipalType = "";
            response.TokenRequesterPrincipalName = "";
        }

        base.Respond(request, message, response);
    }
}
