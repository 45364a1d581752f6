using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Configs;

/// <summary>Sets and removes client quotas.</summary>
public sealed class AlterClientQuotasHandler(AdminContext context)
    : ControllerHandler<AlterClientQuotasRequest, AlterClientQuotasResponse>(context, ApiKey.AlterClientQuotas)
{
    /// <inheritdoc/>
    protected override AlterClientQuotasResponse CreateErrorResponse(AlterClientQuotasRequest request, ErrorCode error) =>
        QuotaChanges.CreateErrorResponse(request, error, null);
}
