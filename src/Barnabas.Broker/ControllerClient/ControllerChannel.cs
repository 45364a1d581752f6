using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>
/// The only way to the active controller, on this node or on another one: a message goes in, and the answer comes when it is committed. Any
/// thread may ask.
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

    /// <summary>For who is asked as the controller: where another node is, the answer is NOT_CONTROLLER.</summary>
    public static ControllerChannel Here(QuorumDriver quorum) => Here(quorum, null);

    /// <summary>As the other, with what judges whoever asks; null where everybody may do everything.</summary>
    internal static ControllerChannel Here(QuorumDriver quorum, Authorizer? authorizer) => new(quorum, null, authorizer);

    /// <summary>For a broker, which does not care where the controller is.</summary>
    internal static ControllerChannel Anywhere(QuorumDriver quorum, int nodeId, Authorizer? authorizer) =>
        new(quorum, quorum.Setup.Peers is { } peers ? new ControllerLink(quorum, peers, Here(quorum, authorizer), nodeId) : null, authorizer);

    /// <summary>
    /// Asks the controller. Where it cannot answer there is an error and no response; after REQUEST_TIMED_OUT, what was asked for may be done
    /// all the same.
    /// </summary>
    /// <param name="request">One that <see cref="ControllerApis"/> knows; nobody changes it any more.</param>
    /// <param name="version">The version in which it is asked.</param>
    /// <param name="timeoutMs">How long the asker waits; <see cref="long.MaxValue"/> for ever.</param>
    /// <param name="done">Gets the outcome, on the metadata loop.</param>
    /// <param name="caller">The client who wants it, by whose rights the controller judges; null for what this node wants itself.</param>
    public void Ask<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller = null)
        where TResponse : class, IMessage<TResponse> => _quorum.Post(() =>
    {
        if (timeoutMs <= 0)
        {
            done(ErrorCode.RequestTimedOut, null); // As Kafka: who does not wait at all is not served.
            return;
        }

        if (_anywhere is not null)
        {
            _anywhere.Ask(request, version, timeoutMs, done, caller);
            return;
        }

        Decide(request, version, timeoutMs, done, caller);
    });

    /// <summary>Ends what is asked of another node, and is not answered yet.</summary>
    public void Close() => _quorum.Post(() => _anywhere?.Close());

    /// <summary>As <see cref="Ask"/>, of this node alone and in a turn of the metadata loop.</summary>
    internal void Decide<TResponse>(IMessage request, short version, long timeoutMs, Action<ErrorCode, TResponse?> done, Caller? caller)
        where TResponse : class, IMessage
    {
        if (caller is null || _authorizer is null)
        {
            Carry(request, version, timeoutMs, done, caller);
            return;
        }

        // Of a copy, as the request is asked again where the lead is lost.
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
                    // Not from inside the commit that this answers.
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
