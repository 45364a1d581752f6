using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>One request to a peer, and what is done with its answer. Owned by the link's loop; used once.</summary>
internal abstract class LinkCall(IMessage request)
{
    /// <summary>What is asked.</summary>
    public ApiKey Key { get; } = (ApiKey)request.Schema.Key!;

    /// <summary>The newest version that may be used; by default the newest that both sides know.</summary>
    public short VersionMax { get; init; } = short.MaxValue;

    /// <summary>The oldest version that can say what is asked.</summary>
    public short VersionMin { get; init; }

    /// <summary>The version that it was sent in.</summary>
    internal short Version { get; set; }

    internal int CorrelationId { get; set; }

    /// <summary>Ends its time.</summary>
    internal LoopTimer? Timer { get; set; }

    internal void Write(ByteWriter writer, string clientId) =>
        FrameCodec.WriteRequest(writer, request, Version, CorrelationId, clientId);

    /// <summary>The answer has come. Who needs its bytes beyond this call retains the frame's lease.</summary>
    /// <exception cref="MalformedException">It is none.</exception>
    internal abstract void Answer(in Frame frame);

    /// <summary>There will be no answer.</summary>
    internal abstract void Fail(LinkFault fault);
}

/// <summary>A call whose answer is taken as an object.</summary>
/// <param name="request">What is asked.</param>
/// <param name="done">Runs once, on the link's loop and never from inside <see cref="Link.Ask"/>: with the answer, or with null and why.</param>
internal sealed class LinkCall<TResponse>(IMessage request, Action<TResponse?, LinkFault> done) : LinkCall(request)
    where TResponse : class, IMessage<TResponse>
{
    internal override void Answer(in Frame frame) => done(
        FrameCodec.DecodeResponse<TResponse>(frame.Lease.Span.Slice(frame.Offset, frame.Length), Version, out _), LinkFault.None);

    internal override void Fail(LinkFault fault) => done(null, fault);
}
