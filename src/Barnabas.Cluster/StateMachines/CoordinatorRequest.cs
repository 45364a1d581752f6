using Barnabas.Base;

namespace Barnabas.Cluster.StateMachines;

/// <summary>An operation that a coordinator decides, for a client or internally.</summary>
/// <typeparam name="TStateMachine">The coordinator.</typeparam>
/// <typeparam name="TRecord">The coordinator's record type.</typeparam>
/// <typeparam name="TConfig">The coordinator's configuration.</typeparam>
public abstract class CoordinatorOperation<TStateMachine, TRecord, TConfig> : Operation<TStateMachine, TRecord>
    where TStateMachine : class, IStateMachine<TRecord>
{
    /// <summary>
    /// Validates the request without the coordinator's state. Called once on any thread, before the operation is submitted.
    /// </summary>
    public virtual ErrorCode Precheck(TConfig config) => ErrorCode.None;
}

/// <summary>An operation that a coordinator starts itself, such as a session timeout or an expiration.</summary>
/// <inheritdoc cref="CoordinatorOperation{TStateMachine,TRecord,TConfig}"/>
public abstract class InternalCoordinatorOperation<TStateMachine, TRecord, TConfig> : CoordinatorOperation<TStateMachine, TRecord, TConfig>
    where TStateMachine : class, IStateMachine<TRecord>
{
    /// <inheritdoc/>
    public sealed override bool IsInternal => true;

    /// <summary>Does nothing. If the write failed, the next timer or the next coordinator retries the work.</summary>
    protected override void OnCompleted(ErrorCode error) { }
}

/// <summary>
/// A client request to a coordinator. Created on any thread, then owned by the coordinator's loop, on which the response callback runs
/// once.
/// </summary>
/// <inheritdoc cref="CoordinatorOperation{TStateMachine,TRecord,TConfig}"/>
/// <typeparam name="TResponse">The response, or this coordinator's part of it.</typeparam>
public abstract class CoordinatorRequest<TStateMachine, TRecord, TConfig, TResponse>(Action<TResponse> reply)
    : CoordinatorOperation<TStateMachine, TRecord, TConfig>
    where TStateMachine : class, IStateMachine<TRecord>
    where TResponse : class
{
    /// <summary>The response to send after the commit. Null until the request is decided.</summary>
    protected TResponse? Response { get; set; }

    /// <summary>Creates a response that carries only an error.</summary>
    protected abstract TResponse CreateErrorResponse(ErrorCode error);

    /// <summary>Maps a log error to the error that the client receives.</summary>
    protected virtual ErrorCode Translate(ErrorCode error) => CoordinatorErrors.FromLogError(error);

    /// <summary>Called when the records are committed, before the response is sent.</summary>
    protected virtual void OnCommitted() { }

    /// <summary>
    /// Creates the response after the commit, if the decision did not set one. Returns null if another operation continues the request.
    /// </summary>
    protected virtual TResponse? CreateResponseAfterCommit() => null;

    /// <summary>Called before the error response, if the records could not be written or the coordinator was unloaded.</summary>
    protected virtual void OnWriteFailed(ErrorCode error) { }

    /// <summary>Sets an error response, which is sent once the state that it depends on is committed.</summary>
    protected void Reject(ErrorCode error) => Response = CreateErrorResponse(error);

    /// <summary>Responds immediately, without waiting for a commit.</summary>
    public void Respond(TResponse response)
    {
        if (!IsFinished)
        {
            Response = response;
            Finish(ErrorCode.None);
        }
    }

    /// <inheritdoc/>
    protected sealed override void OnCompleted(ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            OnWriteFailed(error);
            reply(CreateErrorResponse(Translate(error)));
            return;
        }

        OnCommitted();
        if ((Response ??= CreateResponseAfterCommit()) is { } response)
        {
            reply(response);
        }
    }
}
