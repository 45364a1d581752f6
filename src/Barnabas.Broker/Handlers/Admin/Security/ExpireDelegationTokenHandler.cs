using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

/// <summary>Expires a delegation token, immediately or after a delay.</summary>
public sealed class ExpireDelegationTokenHandler(AdminContext context)
    : TokenHandler<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse>(context, ApiKey.ExpireDelegationToken)
{
    private const long NoTime = -1;

    /// <inheritdoc/>
    protected override ExpireDelegationTokenResponse CreateErrorResponse(ExpireDelegationTokenRequest request, ErrorCode error) =>
        new() { ErrorCode = error, ExpiryTimestampMs = NoTime };
}
