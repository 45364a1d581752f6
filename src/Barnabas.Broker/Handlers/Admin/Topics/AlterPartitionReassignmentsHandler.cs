using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Topics;

public sealed class AlterPartitionReassignmentsHandler(AdminContext context)
    : ControllerHandler<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(
        context,
        ApiKey.AlterPartitionReassignments
    )
{
    /// <inheritdoc/>
    protected override long GetTimeoutMs(AlterPartitionReassignmentsRequest request) => request.TimeoutMs;

    /// <inheritdoc/>
    protected override AlterPartitionReassignmentsResponse CreateErrorResponse(
        AlterPartitionReassignmentsRequest request,
        ErrorCode error
    ) => new() { ErrorCode = error };
}
