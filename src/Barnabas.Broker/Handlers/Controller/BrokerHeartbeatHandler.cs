using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>A broker is alive, and says what it wants and how its directories are.</summary>
public sealed class BrokerHeartbeatHandler(AdminContext context)
    : ControllerHandler<BrokerHeartbeatRequest, BrokerHeartbeatResponse>(context, ApiKey.BrokerHeartbeat)
{
    /// <inheritdoc/>
    protected override BrokerHeartbeatResponse Failed(BrokerHeartbeatRequest request, ErrorCode error) => new() { ErrorCode = error };
}
