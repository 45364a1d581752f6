using Barnabas.Base;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

public sealed class AlterUserScramCredentialsHandler(AdminContext context)
    : ControllerHandler<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>(context, ApiKey.AlterUserScramCredentials)
{
    /// <inheritdoc/>
    protected override AlterUserScramCredentialsResponse CreateErrorResponse(AlterUserScramCredentialsRequest request, ErrorCode error) =>
        ScramChanges.CreateErrorResponse(request, error, null);
}
