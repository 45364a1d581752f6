using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

public sealed class DeleteAclsHandler(AdminContext context)
    : ControllerHandler<DeleteAclsRequest, DeleteAclsResponse>(context, ApiKey.DeleteAcls)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DeleteAclsRequest message)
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
    protected override DeleteAclsResponse CreateErrorResponse(DeleteAclsRequest request, ErrorCode error) =>
        AclChanges.CreateErrorResponse(request, error, null);
}
