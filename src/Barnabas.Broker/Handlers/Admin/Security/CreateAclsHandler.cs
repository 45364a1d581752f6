using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

public sealed class CreateAclsHandler(AdminContext context)
    : ControllerHandler<CreateAclsRequest, CreateAclsResponse>(context, ApiKey.CreateAcls)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, CreateAclsRequest message)
    {
        if (Context.Authorizer is null)
        {
            request.Complete(AclChanges.CreateErrorResponse(message, ErrorCode.SecurityDisabled, DescribeAclsHandler.NoAuthorizerMessage));
        }
        else
        {
            base.Handle(request, message);
        }
    }

    /// <inheritdoc/>
    protected override CreateAclsResponse CreateErrorResponse(CreateAclsRequest request, ErrorCode error) =>
        AclChanges.CreateErrorResponse(request, error, null);
}
