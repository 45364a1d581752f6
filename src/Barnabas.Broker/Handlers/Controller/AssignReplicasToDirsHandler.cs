using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>A broker says in which log directories its replicas lie.</summary>
public sealed class AssignReplicasToDirsHandler(AdminContext context)
    : ControllerHandler<AssignReplicasToDirsRequest, AssignReplicasToDirsResponse>(context, ApiKey.AssignReplicasToDirs)
{
    /// <inheritdoc/>
    protected override AssignReplicasToDirsResponse Failed(AssignReplicasToDirsRequest request, ErrorCode error) => new() { ErrorCode = error };
}
