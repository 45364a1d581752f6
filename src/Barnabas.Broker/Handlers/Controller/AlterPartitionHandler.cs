using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>Applies an ISR change that a partition leader proposes.</summary>
public sealed class AlterPartitionHandler(AdminContext context)
    : ControllerHandler<AlterPartitionRequest, AlterPartitionResponse>(context, ApiKey.AlterPartition)
{
    /// <inheritdoc/>
    protected override AlterPartitionResponse CreateErrorResponse(AlterPartitionRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
