using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Topics;

/// <summary>Lists the ongoing partition reassignments known to the active controller.</summary>
public sealed class ListPartitionReassignmentsHandler(AdminContext context)
    : ControllerHandler<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse>(context, ApiKey.ListPartitionReassignments)
{
    /// <summary>
    /// Treats a timeout that is not positive as unlimited. Kafka ignores this field, so clients send 0 and expect a response.
    /// </summary>
    protected override long GetTimeoutMs(ListPartitionReassignmentsRequest request) =>
        request.TimeoutMs > 0 ? request.TimeoutMs : base.GetTimeoutMs(request);

    /// <inheritdoc/>
    protected override ListPartitionReassignmentsResponse CreateErrorResponse(ListPartitionReassignmentsRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
