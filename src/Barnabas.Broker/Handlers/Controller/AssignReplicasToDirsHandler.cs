using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>Records which log directories contain a broker's replicas.</summary>
public sealed class AssignReplicasToDirsHandler(AdminContext context)
    : ControllerHandler<AssignReplicasToDirsRequest, AssignReplicasToDirsResponse>(context, ApiKey.AssignReplicasToDirs)
{
    /// <inheritdoc/>
    protected override AssignReplicasToDirsResponse CreateErrorResponse(AssignReplicasToDirsRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
