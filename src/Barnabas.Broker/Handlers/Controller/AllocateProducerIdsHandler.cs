using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Controller;

/// <summary>Allocates a block of producer IDs to a broker.</summary>
public sealed class AllocateProducerIdsHandler(AdminContext context)
    : ControllerHandler<AllocateProducerIdsRequest, AllocateProducerIdsResponse>(context, ApiKey.AllocateProducerIds)
{
    /// <inheritdoc/>
    protected override AllocateProducerIdsResponse CreateErrorResponse(AllocateProducerIdsRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
