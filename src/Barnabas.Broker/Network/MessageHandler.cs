using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>
/// The base class for handlers off the hot path. The decoded message owns its bytes, so the frame is released before
/// <see cref="Handle(Request, TRequest)"/> runs. Respond with <see cref="Request.Complete(IMessage)"/>.
/// </summary>
public abstract class MessageHandler<TRequest>(ApiKey key) : IRequestHandler
    where TRequest : IMessage<TRequest>
{
    /// <inheritdoc/>
    public ApiKey Key => key;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var message = Read(request);
        request.ReleaseBody();
        if (request.Connection.Listener.Handlers.Authorizer is not { } authorizer || authorizer.TryAuthorize(request, message))
        {
            Handle(request, message);
        }
    }

    /// <summary>Decodes the request body.</summary>
    protected virtual TRequest Read(Request request) => MessageCodec.Decode<TRequest>(request.Body, request.ApiVersion);

    /// <summary>
    /// Starts the decoded request; see <see cref="IRequestHandler.Handle"/>. The body and <see cref="Request.ClientId"/> must not be read
    /// after it returns.
    /// </summary>
    protected abstract void Handle(Request request, TRequest message);
}
