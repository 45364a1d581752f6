using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>The leader of a partition says which replicas are in sync with it.</summary>
public sealed class AlterPartitionHandler(AdminContext context)
    : ControllerHandler<AlterPartitionRequest, AlterPartitionResponse>(context, ApiKey.AlterPartition)
{
    /// <inheritdoc/>
    protected override AlterPartitionResponse Failed(AlterPartitionRequest request, ErrorCode error) => new() { ErrorCode = error };
}
