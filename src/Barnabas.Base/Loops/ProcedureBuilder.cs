using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;

namespace Barnabas.Base.Loops;

/// <summary>
/// Lets the compiler build an <c>async</c> method that returns a <see cref="Procedure"/>. Owned by that procedure's loop.
/// </summary>
public readonly struct ProcedureBuilder
{
    private ProcedureBuilder(Procedure procedure) => Task = procedure;

    public Procedure Task { get; }

    public static ProcedureBuilder Create() => new(new Procedure());

    public void Start<TStateMachine>(ref TStateMachine stateMachine)
        where TStateMachine : IAsyncStateMachine => stateMachine.MoveNext();

    public void SetStateMachine(IAsyncStateMachine stateMachine) => throw new NotSupportedException();

    public void SetResult() => Task.Complete(error: null);

    public void SetException(Exception exception) => Task.Complete(ExceptionDispatchInfo.Capture(exception));

    public void AwaitOnCompleted<TAwaiter, TStateMachine>(ref TAwaiter awaiter, ref TStateMachine stateMachine)
        where TAwaiter : Procedure
        where TStateMachine : IAsyncStateMachine => Task.Suspend(awaiter, ref stateMachine);

    public void AwaitUnsafeOnCompleted<TAwaiter, TStateMachine>(ref TAwaiter awaiter, ref TStateMachine stateMachine)
        where TAwaiter : Procedure
        where TStateMachine : IAsyncStateMachine => Task.Suspend(awaiter, ref stateMachine);
}

/// <summary>
/// Lets the compiler build an <c>async</c> method that returns a <see cref="Procedure{T}"/>. Owned by that procedure's loop.
/// </summary>
public readonly struct ProcedureBuilder<T>
{
    private ProcedureBuilder(Procedure<T> procedure) => Task = procedure;

    public Procedure<T> Task { get; }

    public static ProcedureBuilder<T> Create() => new(new Procedure<T>());

    public void Start<TStateMachine>(ref TStateMachine stateMachine)
        where TStateMachine : IAsyncStateMachine => stateMachine.MoveNext();

    public void SetStateMachine(IAsyncStateMachine stateMachine) => throw new NotSupportedException();

    public void SetResult(T result) => Task.Complete(result);

    public void SetException(Exception exception) => Task.Complete(default!, ExceptionDispatchInfo.Capture(exception));

    public void AwaitOnCompleted<TAwaiter, TStateMachine>(ref TAwaiter awaiter, ref TStateMachine stateMachine)
        where TAwaiter : Procedure
        where TStateMachine : IAsyncStateMachine => Task.Suspend(awaiter, ref stateMachine);

    public void AwaitUnsafeOnCompleted<TAwaiter, TStateMachine>(ref TAwaiter awaiter, ref TStateMachine stateMachine)
        where TAwaiter : Procedure
        where TStateMachine : IAsyncStateMachine => Task.Suspend(awaiter, ref stateMachine);
}
