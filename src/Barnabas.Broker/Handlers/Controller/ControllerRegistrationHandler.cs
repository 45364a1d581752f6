using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>Registers a starting controller.</summary>
public sealed class ControllerRegistrationHandler(AdminContext context)
    : ControllerHandler<ControllerRegistrationRequest, ControllerRegistrationResponse>(context, ApiKey.ControllerRegistration)
{
    /// <inheritdoc/>
    protected override ControllerRegistrationResponse CreateErrorResponse(ControllerRegistrationRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
