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
    private readonly ControllerLink? _anywhere;
    private readonly Authorizer? _authorizer;

    private ControllerChannel(QuorumDriver quorum, ControllerLink? anywhere, Authorizer? authorizer)
    {
        _quorum = quorum;
        _anywhere = anywhere;
        _authorizer = authorizer;
    }

    /// <summary>Returns a channel to this node's controller, which fails with NOT_CONTROLLER while another node is active.</summary>
    public static ControllerChannel Here(QuorumDriver quorum) => Here(quorum, null);

    /// <summary>Returns a channel to this node's controller that authorizes callers, unless the authorizer is null.</summary>
    internal static ControllerChannel Here(QuorumDriver quorum, Authorizer? authorizer) => new(quorum, null, authorizer);

    /// <summary>Returns a channel that follows the active controller to any node.</summary>
    internal static ControllerChannel Anywhere(QuorumDriver quorum, int nodeId, Authorizer? authorizer) =>
        new(quorum, quorum.Setup.Peers is { } peers ? new ControllerLink(quorum, peers, Here(quorum, authorizer), nodeId) : null, authorizer);

    /// <summary>
    /// Sends a request. A failure yields an error code and no response; after REQUEST_TIMED_OUT, the change may still take effect.
    /// </summary>
    /// <param name="request">A request that <see cref="ControllerApis"/> supports. It must not be modified afterwards.</param>
    /// <param name="version">The request version.</param>
    /// <param name="timeoutMs">The timeout; <see cref="long.MaxValue"/> for none.</param>
    /// <param name="done">Receives the result on the metadata loop.</param>
    /// <param name="caller">The client to authorize; null for this node's own requests.</param>
    public void Ask<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller = null)
        where TResponse : class, IMessage<TResponse> => _quorum.Post(() =>
    {
        if (timeoutMs <= 0)
        {
            done(ErrorCode.RequestTimedOut, null); // As in Kafka, a request without a positive timeout is not executed.
            return;
        }

        if (_anywhere is not null)
        {
            _anywhere.Ask(request, version, timeoutMs, done, caller);
            return;
        }

        Decide(request, version, timeoutMs, done, caller);
    });

    /// <summary>Fails the pending requests to other nodes.</summary>
    public void Close() => _quorum.Post(() => _anywhere?.Close());

    /// <summary>Executes a request on this node's controller. Call it on the metadata loop.</summary>
    internal void Decide<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller)
        where TResponse : class, IMessage
    {
        if (caller is null || _authorizer is null)
        {
            Carry(request, version, timeoutMs, done, caller);
            return;
        }

        // Authorization may remove entries, so it works on a copy: the original is retried if leadership is lost.
        var asked = RequestDecoder.Copy(request, version);
        var admission = _authorizer.Judge(caller, asked, version);
        if (admission.Refusal is { } refusal)
        {
            var leads = _quorum.Node.Raft.IsLeader;
            done(leads ? ErrorCode.None : ErrorCode.NotController, leads ? (TResponse)refusal : null);
            return;
        }

        Carry<TResponse>(asked, version, timeoutMs, (error, response) =>
        {
            if (response is not null)
            {
                admission.Amend?.Invoke(response);
            }

            done(error, response);
        }, caller);
    }

    private void Carry<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller)
        where TResponse : class, IMessage
    {
        if (request is DescribeQuorumRequest asked)
        {
            var leads = _quorum.Status.IsLeader;
            done(leads ? ErrorCode.None : ErrorCode.NotController, leads ? (TResponse)(IMessage)QuorumDescription.Of(_quorum, asked, version) : null);
            return;
        }

        if (VoterRequests.Decides(request))
        {
            _quorum.VoterRequests.Ask(request, (error, response) => done(error, (TResponse?)response));
            return;
        }

        var loop = _quorum.Loop;
        ActionTimer? timer = null;
        var operation = new ControllerOperation<TResponse>(
            (machine, decision) => (TResponse)ControllerApis.Decide(machine, request, version, caller, decision),
            (error, response) =>
            {
                loop.Timers.Cancel(timer!);
                if (request is UpdateFeaturesRequest features && response is UpdateFeaturesResponse { ErrorCode: ErrorCode.None }
                    && FeatureUpdates.WantsVoterLog(features))
                {
                    // Post it, because this callback runs inside a commit.
                    _quorum.Post(() => _quorum.VoterRequests.BeginLog(
                        (notLeader, refused) => done(notLeader, notLeader != ErrorCode.None ? null : (TResponse?)(IMessage?)refused ?? response)));
                    return;
                }

                done(error, response);
            });
        timer = new ActionTimer(() => operation.Finish(ErrorCode.RequestTimedOut));
        loop.Timers.Set(timer, loop.DueIn(timeoutMs));
        _quorum.Decide(operation);
    }
}
