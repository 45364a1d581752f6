using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// A request to the controller. <paramref name="decide"/> produces the reply and the records. <paramref name="done"/> receives the reply
/// after the commit, or an error and no reply. Owned by the metadata loop, which runs both callbacks.
/// </summary>
public sealed class ControllerOperation<TReply>(
    Func<ControllerStateMachine, Decision<MetadataRecord>, TReply> decide,
    Action<ErrorCode, TReply?> done
) : Operation<ControllerStateMachine, MetadataRecord>
    where TReply : class
{
    private TReply? _reply;

    /// <inheritdoc/>
    public override void Decide(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision, long nowMs)
    {
        stateMachine.NowWallMs = nowMs;
        _reply = decide(stateMachine, decision);
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error) => done(error, error == ErrorCode.None ? _reply : null);
}
