using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>
/// Sends requests to the active controller, on this node or another. A response arrives once its change is committed. Any thread may use
/// it.
/// </summary>
public sealed class ControllerChannel
{
    private readonly QuorumDriver _quorum;
    private readonly ControllerRouter? _router;
    private readonly Authorizer? _authorizer;

    private ControllerChannel(QuorumDriver quorum, ControllerRouter? router, Authorizer? authorizer)
    {
        _quorum = quorum;
        _router = router;
        _authorizer = authorizer;
    }

    /// <summary>Returns a channel to this node's controller, which fails with NOT_CONTROLLER while another node is active.</summary>
    public static ControllerChannel Local(QuorumDriver quorum) => Local(quorum, null);

    /// <summary>Returns a channel to this node's controller that authorizes callers, unless the authorizer is null.</summary>
    internal static ControllerChannel Local(QuorumDriver quorum, Authorizer? authorizer) => new(quorum, null, authorizer);

    /// <summary>Returns a channel that follows the active controller to any node.</summary>
    internal static ControllerChannel Routed(QuorumDriver quorum, int nodeId, Authorizer? authorizer) =>
        new(
            quorum,
            quorum.Dependencies.Peers is { } peers ? new ControllerRouter(quorum, peers, Local(quorum, authorizer), nodeId) : null,
            authorizer
        );

    /// <summary>
    /// Sends a request. A failure yields an error code and no response; after REQUEST_TIMED_OUT, the change may still take effect.
    /// </summary>
    /// <param name="request">A request that <see cref="ControllerApis"/> supports. It must not be modified afterwards.</param>
    /// <param name="version">The request version.</param>
    /// <param name="timeoutMs">The timeout; <see cref="long.MaxValue"/> for none.</param>
    /// <param name="done">Receives the result on the metadata loop.</param>
    /// <param name="caller">The client to authorize; null for this node's own requests.</param>
    public void Send<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller = null)
        where TResponse : class, IMessage<TResponse> =>
        _quorum.Post(() =>
        {
            if (timeoutMs <= 0)
            {
                done(ErrorCode.RequestTimedOut, null); // As in Kafka, a request without a positive timeout is not executed.
                return;
            }

            if (_router is not null)
            {
                _router.Send(request, version, timeoutMs, done, caller);
                return;
            }

            Decide(request, version, timeoutMs, done, caller);
        });

    /// <summary>Fails the pending requests to other nodes.</summary>
    public void Close() => _quorum.Post(() => _router?.Close());

    /// <summary>Executes a request on this node's controller. Call it on the metadata loop.</summary>
    internal void Decide<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller)
        where TResponse : class, IMessage
    {
        if (caller is null || _authorizer is null)
        {
            Execute(request, version, timeoutMs, done, caller);
            return;
        }

        // Authorization may remove entries, so it works on a copy: the original is retried if leadership is lost.
        var localRequest = RequestDecoder.Copy(request, version);
        var admission = _authorizer.AuthorizeOnController(caller, localRequest, version);
        if (admission.ErrorResponse is { } rejection)
        {
            var isLeader = _quorum.Node.Raft.IsLeader;
            done(isLeader ? ErrorCode.None : ErrorCode.NotController, isLeader ? (TResponse)rejection : null);
            return;
        }

        Execute<TResponse>(
            localRequest,
            version,
            timeoutMs,
            (error, response) =>
            {
                if (response is not null)
                {
                    admission.Amend?.Invoke(response);
                }

                done(error, response);
            },
            caller
        );
    }

    private void Execute<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller)
        where TResponse : class, IMessage
    {
        if (request is DescribeQuorumRequest localRequest)
        {
            var isLeader = _quorum.Status.IsLeader;
            done(
                isLeader ? ErrorCode.None : ErrorCode.NotController,
                isLeader ? (TResponse)(IMessage)QuorumDescription.Create(_quorum, localRequest, version) : null
            );
            return;
        }

        if (VoterRequests.CanHandle(request))
        {
            _quorum.VoterRequests.Handle(request, (error, response) => done(error, (TResponse?)response));
            return;
        }

        var loop = _quorum.Loop;
        ActionTimer? timer = null;
        var operation = new ControllerOperation<TResponse>(
            (stateMachine, decision) => (TResponse)ControllerApis.Decide(stateMachine, request, version, caller, decision),
            (error, response) =>
            {
                loop.Timers.Cancel(timer!);
                if (
                    request is UpdateFeaturesRequest features
                    && response is UpdateFeaturesResponse { ErrorCode: ErrorCode.None }
                    && FeatureUpdates.UpgradesKRaftVersion(features)
                )
                {
                    // The upgrade is posted instead of run inline, because this callback runs inside a commit.
                    _quorum.Post(() =>
                        _quorum.VoterRequests.UpgradeToDynamicQuorum(
                            (notLeader, errorResponse) =>
                                done(notLeader, notLeader != ErrorCode.None ? null : (TResponse?)(IMessage?)errorResponse ?? response)
                        )
                    );
                    return;
                }

                done(error, response);
            }
        );
        timer = new ActionTimer(() => operation.Finish(ErrorCode.RequestTimedOut));
        loop.Timers.Set(timer, loop.DueIn(timeoutMs));
        _quorum.Decide(operation);
    }
}
