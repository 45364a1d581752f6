using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Cluster;

/// <summary>Removes the registration of a decommissioned controller.</summary>
public sealed class UnregisterControllerHandler(AdminContext context)
    : ControllerHandler<UnregisterControllerRequest, UnregisterControllerResponse>(context, ApiKey.UnregisterController)
{
    /// <inheritdoc/>
    protected override UnregisterControllerResponse CreateErrorResponse(UnregisterControllerRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
