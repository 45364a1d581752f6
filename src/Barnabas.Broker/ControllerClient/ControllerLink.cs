using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>
/// Routes requests to the active controller of a multi-node cluster. It retries after connection failures and leader changes until the
/// timeout, so a request may be executed twice, as with Kafka's brokers. Owned by the metadata loop.
/// </summary>
internal sealed class ControllerLink
{
    private const long AnswerMsMax = 30_000, BeatMsMax = 2_000, AgainMs = 50;

    private readonly QuorumDriver _quorum;
    private readonly ControllerChannel _here;
    private readonly LinkLoop _shared;
    private Link? _link;
    private bool _isClosed;

    public ControllerLink(QuorumDriver quorum, QuorumPeers peers, ControllerChannel here, int nodeId)
    {
        _quorum = quorum;
        _here = here;
        _shared = new LinkLoop(peers.Wire, quorum.Loop, peers.Randomness, $"{nodeId}") { Login = peers.Login };
    }

    /// <summary>See <see cref="ControllerChannel.Ask"/>.</summary>
    public void Ask<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller)
        where TResponse : class, IMessage<TResponse> =>
        Try(new Asking<TResponse>(request, version, _quorum.Loop.DueIn(timeoutMs), done, caller));

    /// <summary>Closes the connection and fails all pending requests.</summary>
    public void Close()
    {
        _isClosed = true;
        _link?.Close();
    }

    private void Try<TResponse>(Asking<TResponse> asking)
        where TResponse : class, IMessage<TResponse>
    {
        var leftMs = (asking.DueUs - _quorum.Loop.NowUs) / 1000;
        if (_isClosed || leftMs <= 0)
        {
            asking.Done(_isClosed ? ErrorCode.NotController : ErrorCode.RequestTimedOut, null);
        }
        else if (_quorum.Node.Raft.IsLeader)
        {
            _here.Decide<TResponse>(asking.Request, asking.Version, leftMs, (error, response) => End(asking, error, response), asking.Caller);
        }
        else if (_quorum.Leader is { } leader)
        {
            // Heartbeats have a short timeout, which detects a hung controller and moves all pending requests to its successor.
            LinkTo(leader).Ask(CallOf(asking), Math.Min(leftMs, asking.Request is BrokerHeartbeatRequest ? BeatMsMax : AnswerMsMax));
        }
        else
        {
            TryLater(asking);
        }
    }

    private void TryLater<TResponse>(Asking<TResponse> asking)
        where TResponse : class, IMessage<TResponse> => new LoopTimer(_quorum.Loop, () => Try(asking)).Set(AgainMs);

    private Link LinkTo(HostAndPort leader)
    {
        if (_link?.Peer != leader)
        {
            _link?.Close();
            _link = new Link(_shared, leader);
        }

        return _link;
    }

    private LinkCall CallOf<TResponse>(Asking<TResponse> asking)
        where TResponse : class, IMessage<TResponse>
    {
        // This node's own requests are sent directly. A client's request is wrapped in an Envelope that carries its principal.
        if (asking.Caller is not { } caller)
        {
            return new LinkCall<TResponse>(asking.Request, (response, _) => End(asking, ErrorOf(response), response)) { VersionMax = asking.Version };
        }

        using var frame = new ByteWriter();
        FrameCodec.WriteRequest(frame, asking.Request, asking.Version, 0, caller.ClientId);
        var envelope = new EnvelopeRequest
        {
            RequestData = frame.Written.ToArray(), RequestPrincipal = ForwardedPrincipal.Write(caller.Principal), ClientHostAddress = caller.Address.GetAddressBytes(),
        };
        return new LinkCall<EnvelopeResponse>(envelope, (response, _) => End(
            asking,
            response?.ErrorCode ?? ErrorCode.NetworkException,
            response?.ResponseData is { } data ? FrameCodec.DecodeResponse<TResponse>(data, asking.Version, out var _) : null));
    }

    private void End<TResponse>(Asking<TResponse> asking, ErrorCode error, TResponse? response)
        where TResponse : class, IMessage<TResponse>
    {
        if (error is ErrorCode.NetworkException or ErrorCode.NotController)
        {
            TryLater(asking);
        }
        else
        {
            asking.Done(response is null && error == ErrorCode.None ? ErrorCode.UnknownServerError : error, response);
        }
    }

    // Returns the retriable error of a response to a broker's own request. Each of these APIs reports it for the whole request.
    private static ErrorCode ErrorOf(IMessage? response) => response switch
    {
        null => ErrorCode.NetworkException,
        BrokerRegistrationResponse { ErrorCode: ErrorCode.NotController or ErrorCode.InconsistentClusterId }
            or BrokerHeartbeatResponse { ErrorCode: ErrorCode.NotController }
            or ControllerRegistrationResponse { ErrorCode: ErrorCode.NotController }
            or AllocateProducerIdsResponse { ErrorCode: ErrorCode.NotController }
            or AssignReplicasToDirsResponse { ErrorCode: ErrorCode.NotController }
            or AlterPartitionResponse { ErrorCode: ErrorCode.NotController }
            or CreateTopicsResponse { Topics: [{ ErrorCode: ErrorCode.NotController }, ..] } => ErrorCode.NotController,
        _ => ErrorCode.None,
    };

    private sealed record Asking<TResponse>(IMessage Request, short Version, long DueUs, Action<ErrorCode, TResponse?> Done, Caller? Caller);
}
