using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Cluster;

/// <summary>Upgrades and downgrades feature levels.</summary>
public sealed class UpdateFeaturesHandler(AdminContext context)
    : ControllerHandler<UpdateFeaturesRequest, UpdateFeaturesResponse>(context, ApiKey.UpdateFeatures)
{
    /// <inheritdoc/>
    protected override UpdateFeaturesResponse CreateErrorResponse(UpdateFeaturesRequest request, ErrorCode error) =>
        new() { ErrorCode = error };
}
