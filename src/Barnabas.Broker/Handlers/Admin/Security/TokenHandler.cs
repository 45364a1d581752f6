using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

/// <summary>
/// The base class for delegation token requests. Rejects anonymous clients, and clients that authenticated with a token, because they could
/// extend their access indefinitely.
/// </summary>
public abstract class TokenHandler<TRequest, TResponse>(AdminContext context, ApiKey key)
    : ControllerHandler<TRequest, TResponse>(context, key)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    /// <summary>Whether the connection may send delegation token requests.</summary>
    internal static bool AllowsTokenRequests(Connection connection) =>
        connection.Principal != Principal.Anonymous && connection.Authenticator is not { IsDelegationToken: true };

    /// <inheritdoc/>
    protected override void Handle(Request request, TRequest message)
    {
        if (AllowsTokenRequests(request.Connection))
        {
            base.Handle(request, message);
        }
        else
        {
            request.Complete(CreateNotAllowedResponse(request, message));
        }
    }

    /// <summary>Creates the response for a connection that may not send delegation token requests.</summary>
    protected virtual IMessage CreateNotAllowedResponse(Request request, TRequest message) =>
        CreateErrorResponse(message, ErrorCode.DelegationTokenRequestNotAllowed);
}
