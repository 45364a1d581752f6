using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Framing;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>One request to a peer, and the handling of its response. Owned by the connection's loop, which may send it again
/// once it has completed.</summary>
internal abstract class PeerCall(ApiKey key)
{
    public ApiKey Key => key;

    /// <summary>The highest version to use. By default, the highest that both sides support.</summary>
    public short MaxVersion { get; init; } = short.MaxValue;

    /// <summary>The loop's time, in microseconds, after which a waiting call fails instead of being sent.</summary>
    public long SendByUs { get; init; } = long.MaxValue;

    /// <summary>The lowest version that can represent the request.</summary>
    public short MinVersion { get; init; }

    /// <summary>The version in which the request was sent.</summary>
    internal short Version { get; set; }

    internal int CorrelationId { get; set; }

    /// <summary>The timer for the call's timeout.</summary>
    internal LoopTimer? Timer { get; set; }

    /// <summary>Writes the request's body in <see cref="Version"/>.</summary>
    internal abstract void WriteBody(ByteWriter writer);

    /// <summary>Handles the response. Retain the frame's lease to use its bytes after this call.</summary>
    /// <exception cref="MalformedException">The response is invalid.</exception>
    internal abstract void OnResponse(in Frame frame);

    /// <summary>Completes the call without a response.</summary>
    internal abstract void Fail(PeerFailure failure);
}

/// <summary>A call whose response is decoded into an object.</summary>
/// <param name="request">The request to send.</param>
/// <param name="done">Runs once on the connection's loop, never from within <see cref="PeerConnection.Send"/>, with the response or with
/// null and the failure.</param>
internal sealed class PeerCall<TResponse>(IMessage request, Action<TResponse?, PeerFailure> done) : PeerCall((ApiKey)request.Schema.Key!)
    where TResponse : class, IMessage<TResponse>
{
    internal override void WriteBody(ByteWriter writer) => request.Write(writer, Version);

    internal override void OnResponse(in Frame frame) =>
        done(FrameCodec.DecodeResponse<TResponse>(frame.Lease.Span.Slice(frame.Offset, frame.Length), Version, out _), PeerFailure.None);

    internal override void Fail(PeerFailure failure) => done(null, failure);
}
