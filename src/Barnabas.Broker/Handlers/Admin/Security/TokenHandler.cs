using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

/// <summary>
/// A handler about delegation tokens. Whoever has not said who he is gets none, and neither does who has said it with one: it would never end.
/// </summary>
public abstract class TokenHandler<TRequest, TResponse>(AdminContext context, ApiKey key) : ControllerHandler<TRequest, TResponse>(context, key)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    /// <summary>True for those who may have tokens, and ask about them.</summary>
    internal static bool MayAsk(Connection connection) => connection.Principal != Principal.Anonymous && connection.Login is not { IsByToken: true };

    /// <inheritdoc/>
    protected override void Handle(Request request, TRequest message)
    {
        if (MayAsk(request.Connection))
        {
            base.Handle(request, message);
        }
        else
        {
            request.Complete(Refused(request, message));
        }
    }

    /// <summary>The answer to those who may not.</summary>
    protected virtual IMessage Refused(Request request, TRequest message) => Failed(message, ErrorCode.DelegationTokenRequestNotAllowed);
}
