using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

/// <summary>Creates ACLs.</summary>
public sealed class CreateAclsHandler(AdminContext context)
    : ControllerHandler<CreateAclsRequest, CreateAclsResponse>(context, ApiKey.CreateAcls)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, CreateAclsRequest message)
    {
        if (Context.Authorizer is null)
        {
            request.Complete(AccessRuleChanges.Refused(message, ErrorCode.SecurityDisabled, DescribeAclsHandler.NoAuthorizer));
        }
        else
        {
            base.Handle(request, message);
        }
    }

    /// <inheritdoc/>
    protected override CreateAclsResponse Failed(CreateAclsRequest request, ErrorCode error) =>
        AccessRuleChanges.Refused(request, error, null);
}
