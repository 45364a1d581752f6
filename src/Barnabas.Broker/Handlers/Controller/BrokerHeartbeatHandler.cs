using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>Processes a broker's heartbeat, which carries its desired state and the state of its log directories.</summary>
public sealed class BrokerHeartbeatHandler(AdminContext context)
    : ControllerHandler<BrokerHeartbeatRequest, BrokerHeartbeatResponse>(context, ApiKey.BrokerHeartbeat)
{
    /// <inheritdoc/>
    protected override BrokerHeartbeatResponse CreateErrorResponse(BrokerHeartbeatRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
