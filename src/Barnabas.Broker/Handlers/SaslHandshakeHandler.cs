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
        if (request.Connection.Login is not { MayBegin: true } login)
        {
            if (request.Connection.Login is { IsUnderWay: true })
            {
                request.Connection.CloseWhenAnswered("the client sent a second SaslHandshake during authentication");
            }

            request.Complete(new SaslHandshakeResponse { ErrorCode = ErrorCode.IllegalSaslState });
            return;
        }

        // After version 0, the client sends raw SASL tokens without request headers.
        var isOffered = login.TryBegin(message.Mechanism, takesBareWords: request.ApiVersion == 0);
        if (!isOffered)
        {
            request.Connection.CloseWhenAnswered("the client requested a SASL mechanism that is not enabled");
        }

        request.Complete(new SaslHandshakeResponse
        {
            ErrorCode = isOffered ? ErrorCode.None : ErrorCode.UnsupportedSaslMechanism, Mechanisms = login.Mechanisms,
        });
    }
}
