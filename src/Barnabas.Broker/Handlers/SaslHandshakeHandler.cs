using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers;

/// <summary>Takes the client's choice of how it logs in, and tells it what there is to choose from.</summary>
public sealed class SaslHandshakeHandler() : MessageHandler<SaslHandshakeRequest>(ApiKey.SaslHandshake)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, SaslHandshakeRequest message)
    {
        if (request.Connection.Login is not { MayBegin: true } login)
        {
            if (request.Connection.Login is { IsUnderWay: true })
            {
                request.Connection.CloseWhenAnswered("it begins to log in, and begins again");
            }

            request.Complete(new SaslHandshakeResponse { ErrorCode = ErrorCode.IllegalSaslState });
            return;
        }

        // Whoever knows only the oldest version says what follows without headers.
        var isOffered = login.TryBegin(message.Mechanism, takesBareWords: request.ApiVersion == 0);
        if (!isOffered)
        {
            request.Connection.CloseWhenAnswered("it wants a way to log in that is not offered");
        }

        request.Complete(new SaslHandshakeResponse
        {
            ErrorCode = isOffered ? ErrorCode.None : ErrorCode.UnsupportedSaslMechanism, Mechanisms = login.Mechanisms,
        });
    }
}
