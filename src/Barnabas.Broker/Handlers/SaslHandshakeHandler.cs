using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers;

/// <summary>Selects the client's SASL mechanism, and returns the enabled mechanisms.</summary>
public sealed class SaslHandshakeHandler() : MessageHandler<SaslHandshakeRequest>(ApiKey.SaslHandshake)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, SaslHandshakeRequest message)
    {
        if (request.Connection.Authenticator is not { MayBegin: true } authenticator)
        {
            if (request.Connection.Authenticator is { IsInProgress: true })
            {
                request.Connection.RejectAfterResponses("the client sent a second SaslHandshake during authentication");
            }

            request.Complete(new SaslHandshakeResponse { ErrorCode = ErrorCode.IllegalSaslState });
            return;
        }

        // After SaslHandshake version 0, the client sends raw SASL tokens without request headers.
        var isEnabled = authenticator.TryBegin(message.Mechanism, usesRawMessages: request.ApiVersion == 0);
        if (!isEnabled)
        {
            request.Connection.CloseAfterResponses("the client requested a SASL mechanism that is not enabled");
        }

        request.Complete(
            new SaslHandshakeResponse
            {
                ErrorCode = isEnabled ? ErrorCode.None : ErrorCode.UnsupportedSaslMechanism,
                Mechanisms = authenticator.Mechanisms,
            }
        );
    }
}
