using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

public sealed class RenewDelegationTokenHandler(AdminContext context)
    : TokenHandler<RenewDelegationTokenRequest, RenewDelegationTokenResponse>(context, ApiKey.RenewDelegationToken)
{
    private const long NoTime = -1;

    /// <inheritdoc/>
    protected override RenewDelegationTokenResponse CreateErrorResponse(RenewDelegationTokenRequest request, ErrorCode error) =>
        new() { ErrorCode = error, ExpiryTimestampMs = NoTime };
}
