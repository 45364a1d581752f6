using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>
/// Routes requests to the active controller of a multi-node cluster. It retries after connection failures and leader changes until the
/// timeout, so a request may be executed twice, as with Kafka's brokers. Owned by the metadata loop.
/// </summary>
internal sealed class ControllerRouter
{
    private const long RequestTimeoutMs = 30_000,
        HeartbeatTimeoutMs = 2_000,
        RetryMs = 50;

    private readonly QuorumDriver _quorum;
    private readonly ControllerChannel _local;
    private readonly PeerConnectionPool _connections;

    // A heartbeat that times out closes its connection. Forwarded requests have their own, or a slow controller would execute them twice.
    private (PeerConnection Own, PeerConnection Forwarding)? _remote;
    private bool _isClosed;

    public ControllerRouter(QuorumDriver quorum, QuorumPeers peers, ControllerChannel local, int nodeId)
    {
        _quorum = quorum;
        _local = local;
        _connections = new PeerConnectionPool(peers.Transport, quorum.Loop, peers.Randomness, $"{nodeId}")
        {
            Authentication = peers.Credentials,
        };
    }

    /// <summary>See <see cref="ControllerChannel.Send"/>.</summary>
    public void Send<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller)
        where TResponse : class, IMessage<TResponse> =>
        Attempt(
            new PendingRequest<TResponse>(
                request,
                version,
                _quorum.Loop.DueIn(timeoutMs),
                caller is null ? done : WithTimeout(done, timeoutMs),
                caller
            )
        );

    /// <summary>Closes the connections and fails all pending requests.</summary>
    public void Close()
    {
        _isClosed = true;
        Disconnect();
    }

    // A client's timeout must not close the connection, because the requests of other clients would then be repeated.
    private Action<ErrorCode, TResponse?> WithTimeout<TResponse>(Action<ErrorCode, TResponse?> done, long timeoutMs)
        where TResponse : class
    {
        var hasTimedOut = false;
        var timer = new LoopTimer(_quorum.Loop, () =>
        {
            hasTimedOut = true;
            done(ErrorCode.RequestTimedOut, null);
        });
        timer.Set(timeoutMs);
        return (error, response) =>
        {
            timer.Cancel();
            if (!hasTimedOut)
            {
                done(error, response);
            }
        };
    }

    private void Attempt<TResponse>(PendingRequest<TResponse> pending)
        where TResponse : class, IMessage<TResponse>
    {
        var remainingMs = (pending.DueUs - _quorum.Loop.NowUs) / 1000;
        if (_isClosed || remainingMs <= 0)
        {
            pending.Done(_isClosed ? ErrorCode.NotController : ErrorCode.RequestTimedOut, null);
        }
        else if (_quorum.Node.Raft.IsLeader)
        {
            Disconnect();
            _local.Decide<TResponse>(
                pending.Request,
                pending.Version,
                remainingMs,
                (error, response) => OnResult(pending, error, response),
                pending.Caller
            );
        }
        else if (_quorum.Leader is { } leader)
        {
            var (own, forwarding) = ConnectTo(leader);
            if (pending.Caller is not null)
            {
                forwarding.Send(CreateCall(pending), RequestTimeoutMs);
                return;
            }

            // Heartbeats have a short timeout, which detects a hung controller and moves all pending requests to its successor.
            var isHeartbeat = pending.Request is BrokerHeartbeatRequest;
            own.Send(CreateCall(pending), Math.Min(remainingMs, isHeartbeat ? HeartbeatTimeoutMs : RequestTimeoutMs));
            if (isHeartbeat && forwarding.IsOpen)
            {
                // A firewall may silently drop an idle connection.
                forwarding.Ping(RequestTimeoutMs);
            }
        }
        else
        {
            RetryLater(pending);
        }
    }

    private void RetryLater<TResponse>(PendingRequest<TResponse> pending)
        where TResponse : class, IMessage<TResponse> => new LoopTimer(_quorum.Loop, () => Attempt(pending)).Set(RetryMs);

    private (PeerConnection Own, PeerConnection Forwarding) ConnectTo(HostAndPort leader)
    {
        if (_remote?.Own.Peer != leader)
        {
            Disconnect();
        }

        return _remote ??= (new(_connections, leader), new(_connections, leader));
    }

    private void Disconnect()
    {
        _remote?.Own.Close();
        _remote?.Forwarding.Close();
        _remote = null;
    }

    private PeerCall CreateCall<TResponse>(PendingRequest<TResponse> pending)
        where TResponse : class, IMessage<TResponse>
    {
        // This node's own requests are sent directly. A client's request is wrapped in an Envelope that carries its principal.
        if (pending.Caller is not { } caller)
        {
            return new PeerCall<TResponse>(pending.Request, (response, _) => OnResult(pending, GetRetriableError(response), response))
            {
                MaxVersion = pending.Version,
            };
        }

        using var frame = new ByteWriter();
        FrameCodec.WriteRequest(frame, pending.Request, pending.Version, 0, caller.ClientId);
        var envelope = new EnvelopeRequest
        {
            RequestData = frame.Written.ToArray(),
            RequestPrincipal = ForwardedPrincipal.Write(caller.Principal),
            ClientHostAddress = caller.Address.GetAddressBytes(),
        };
        return new PeerCall<EnvelopeResponse>(envelope, (response, _) =>
            OnResult(
                pending,
                response?.ErrorCode ?? ErrorCode.NetworkException,
                response?.ResponseData is { } data ? FrameCodec.DecodeResponse<TResponse>(data, pending.Version, out var _) : null
            )
        )
        {
            SendByUs = pending.DueUs,
        };
    }

    private void OnResult<TResponse>(PendingRequest<TResponse> pending, ErrorCode error, TResponse? response)
        where TResponse : class, IMessage<TResponse>
    {
        if (error is ErrorCode.NetworkException or ErrorCode.NotController)
        {
            RetryLater(pending);
        }
        else
        {
            pending.Done(response is null && error == ErrorCode.None ? ErrorCode.UnknownServerError : error, response);
        }
    }

    // Returns the error to retry for a response to a broker's own request, or NONE. These APIs report NOT_CONTROLLER for the whole request.
    private static ErrorCode GetRetriableError(IMessage? response) =>
        response switch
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

    private sealed record PendingRequest<TResponse>(
        IMessage Request,
        short Version,
        long DueUs,
        Action<ErrorCode, TResponse?> Done,
        Caller? Caller
    );
}
