using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Cluster;

/// <summary>Removes the registration of a decommissioned broker.</summary>
public sealed class UnregisterBrokerHandler(AdminContext context)
    : ControllerHandler<UnregisterBrokerRequest, UnregisterBrokerResponse>(context, ApiKey.UnregisterBroker)
{
    /// <inheritdoc/>
    protected override UnregisterBrokerResponse CreateErrorResponse(UnregisterBrokerRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
