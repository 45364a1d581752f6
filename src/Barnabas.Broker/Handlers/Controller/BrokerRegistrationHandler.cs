using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>Registers a starting broker.</summary>
public sealed class BrokerRegistrationHandler(AdminContext context)
    : ControllerHandler<BrokerRegistrationRequest, BrokerRegistrationResponse>(context, ApiKey.BrokerRegistration)
{
    /// <inheritdoc/>
    protected override BrokerRegistrationResponse CreateErrorResponse(BrokerRegistrationRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
