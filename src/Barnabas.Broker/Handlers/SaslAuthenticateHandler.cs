using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers;

/// <summary>Passes a SASL token to the connection's authenticator, which sends the response.</summary>
public sealed class SaslAuthenticateHandler : IRequestHandler
{
    /// <inheritdoc/>
    public ApiKey Key => ApiKey.SaslAuthenticate;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var token = request.HasNoHeader
            ? request.Body.ToArray()
            : MessageCodec.Decode<SaslAuthenticateRequest>(request.Body, request.ApiVersion).AuthBytes;
        request.ReleaseBody();
        if (request.Connection.Authenticator is { } authenticator)
        {
            authenticator.OnMessage(request, token);
        }
        else
        {
            request.Complete(
                new SaslAuthenticateResponse
                {
                    ErrorCode = ErrorCode.IllegalSaslState,
                    ErrorMessage = "SaslAuthenticate request received after successful authentication",
                }
            );
        }
    }
}
