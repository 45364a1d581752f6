using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers;

/// <summary>Takes what a client says to show who it is to the login of its connection, which answers.</summary>
public sealed class SaslAuthenticateHandler : IRequestHandler
{
    /// <inheritdoc/>
    public ApiKey Key => ApiKey.SaslAuthenticate;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        var words = request.HasNoHeader ? request.Body.ToArray()
            : MessageCodec.Decode<SaslAuthenticateRequest>(request.Body, request.ApiVersion).AuthBytes;
        request.ReleaseBody();
        if (request.Connection.Login is { } login)
        {
            login.Hear(request, words);
        }
        else
        {
            request.Complete(new SaslAuthenticateResponse
            {
                ErrorCode = ErrorCode.IllegalSaslState, ErrorMessage = "SaslAuthenticate request received after successful authentication",
            });
        }
    }
}
