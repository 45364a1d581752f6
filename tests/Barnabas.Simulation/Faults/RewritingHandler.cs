using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Simulation.Faults;

/// <summary>Plants a bug by rewriting fields of a request, so that one of the handler's checks passes. Stateless.</summary>
/// <param name="handler">The real handler.</param>
/// <param name="rewrite">Changes the request without changing its encoded length.</param>
internal sealed class RewritingHandler<TRequest>(IRequestHandler handler, Action<TRequest> rewrite) : IRequestHandler
    where TRequest : IMessage<TRequest>
{
    /// <inheritdoc/>
    public ApiKey Key => handler.Key;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var message = MessageCodec.Decode<TRequest>(request.Body, request.ApiVersion);
        rewrite(message);
        var bytes = MessageCodec.Encode(message, request.ApiVersion);
        Check.That(bytes.Length == request.BodyLength);
        bytes.CopyTo(request.Lease.Span.Slice(request.BodyOffset, request.BodyLength));
        handler.Handle(request);
    }
}
