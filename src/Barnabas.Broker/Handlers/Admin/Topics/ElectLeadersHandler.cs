using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Topics;

/// <summary>Runs preferred or unclean leader elections on request.</summary>
public sealed class ElectLeadersHandler(AdminContext context)
    : ControllerHandler<ElectLeadersRequest, ElectLeadersResponse>(context, ApiKey.ElectLeaders)
{
    /// <inheritdoc/>
    protected override long GetTimeoutMs(ElectLeadersRequest request) => request.TimeoutMs;

    /// <inheritdoc/>
    protected override ElectLeadersResponse CreateErrorResponse(ElectLeadersRequest request, ErrorCode error) =>
        ManualElections.CreateErrorResponse(request, error, null);
}
