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
    protected override CreateDelegationTokenResponse Failed(CreateDelegationTokenRequest request, ErrorCode error) => new()
    {
        ErrorCode = error, IssueTimestampMs = NoTime, ExpiryTimestampMs = NoTime, MaxTimestampMs = NoTime,
    };

    /// <inheritdoc/>
    protected override IMessage Refused(Request request, CreateDelegationTokenRequest message)
    {
        var (response, who) = (Failed(message, ErrorCode.DelegationTokenRequestNotAllowed), request.Connection.Principal);
        (response.PrincipalType, response.PrincipalName) = (who.Type, who.Name);
        if (request.ApiVersion >= 3)
        {
            (response.TokenRequesterPrincipalType, response.TokenRequesterPrincipalName) = (who.Type, who.Name);
        }

        return response;
    }

    /// <inheritdoc/>
    protected override void Answer(Request request, CreateDelegationTokenRequest message, CreateDelegationTokenResponse response)
    {
        if (request.ApiVersion < 3)
        {
            (response.TokenRequesterPrincipalType, response.TokenRequesterPrincipalName) = ("", "");
        }

        base.Answer(request, message, response);
    }
}
