using System.Net;
using System.Text;
using System.Text.Unicode;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin;

/// <summary>Processes a client request that a broker has forwarded to the controller together with the client's identity.</summary>
public sealed class EnvelopeHandler(AdminContext context) : MessageHandler<EnvelopeRequest>(ApiKey.Envelope)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, EnvelopeRequest message)
    {
        var header = RequestDecoder.Decode(message.RequestData, out var innerRequest);
        var clientId = header.GetClientId(message.RequestData);
        if (!Utf8.IsValid(clientId))
        {
            throw new MalformedException("the client ID is not valid UTF-8");
        }

        if (innerRequest is null || !ControllerApis.IsForwardable((ApiKey)header.Key))
        {
            request.Complete(new EnvelopeResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        if (ForwardedPrincipal.Read(message.RequestPrincipal) is not { } principal)
        {
            request.Complete(new EnvelopeResponse { ErrorCode = ErrorCode.PrincipalDeserializationFailure });
            return;
        }

        if (message.ClientHostAddress is not { Length: 4 or 16 } address)
        {
            request.Complete(new EnvelopeResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        var caller = new Caller(principal, new IPAddress(address)).WithClientId(Encoding.UTF8.GetString(clientId));
        var version = header.Version;
        var correlationId = header.CorrelationId;
        context.Quorum.Post(() =>
            context.Controller.Decide<IMessage>(
                innerRequest,
                version,
                long.MaxValue,
                (error, response) =>
                {
                    var envelope = new EnvelopeResponse { ErrorCode = error };
                    if (response is not null)
                    {
                        using var frame = new ByteWriter();
                        FrameCodec.WriteResponse(frame, response, version, correlationId);
                        envelope.ResponseData = frame.Written.ToArray();
                    }

                    request.Complete(envelope);
                },
                caller
            )
        );
    }
}
