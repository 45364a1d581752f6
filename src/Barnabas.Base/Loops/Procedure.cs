using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;

namespace Barnabas.Base.Loops;

/// <summary>
/// The result of an <c>async</c> method that resumes only on the loop that has started it, and never uses the thread pool. Such a method
/// can await only procedures, and other tasks of the loop run at every <c>await</c>. A procedure has at most one waiter. Without one, its
/// exception is thrown to the caller, or after the first <c>await</c> to the loop. Owned by that loop. It allocates, so avoid it on hot
/// paths.
/// </summary>
[AsyncMethodBuilder(typeof(ProcedureBuilder))]
public class Procedure : INotifyCompletion
{
    private Action? _resume,
        _waiter;
    private ExceptionDispatchInfo? _error;

    internal Procedure() { }

    /// <summary>Whether the procedure has returned or thrown.</summary>
    public bool IsCompleted { get; private set; }

    /// <summary>The loop on which the procedure resumes, or null before its first wait.</summary>
    internal Loop? Loop { get; set; }

    /// <summary>
    /// Starts an operation that calls its callback once, on any thread. The procedure completes in a later task of the loop.
    /// </summary>
    public static Procedure<T> FromCallback<T>(Loop loop, Action<Action<T>> start) =>
        new ProcedureSteps(loop, action => loop.Post(new ActionTask(action))).FromCallback(start);

    /// <summary>Runs a procedure on another loop, which receives its exception, and returns its value to <paramref name="loop"/>.</summary>
    public static Procedure<T> RunOn<T>(Loop other, Loop loop, Func<Procedure<T>> start) => FromCallback<T>(loop, done =>
        {
            other.Post(new ActionTask(() => _ = RunAsync()));

            async Procedure RunAsync() => done(await start());
        });

    /// <summary>Completes when all steps have, or with the first exception. The loop receives any later exception.</summary>
    public static Procedure WhenAll(params IEnumerable<Procedure> steps)
    {
        var all = new Procedure();
        var remaining = steps.ToList().FindAll(step => !step.IsCompleted);
        var count = remaining.Count;
        all.IsCompleted = count == 0;
        foreach (var step in remaining)
        {
            all.WaitFor(step, () =>
            {
                if (all.IsCompleted)
                {
                    step.GetResult();
                }
                else if (step._error is not null || --count == 0)
                {
                    all.Complete(step._error);
                }
            });
        }

        return all;
    }

    /// <summary>Runs a step for each item concurrently, and completes like <see cref="WhenAll"/>.</summary>
    public static Procedure ForEach<T>(IEnumerable<T> items, Func<T, Procedure> step) => WhenAll(items.ToList().Select(step));

    /// <summary>
    /// Returns whether this procedure completes within some milliseconds. If not, it continues, and may be awaited again.
    /// </summary>
    public Procedure<bool> WaitAsync(long timeoutMs)
    {
        var waiting = new Procedure<bool>();
        if (IsCompleted)
        {
            waiting.Complete(true);
            return waiting;
        }

        var timer = new LoopTimer(Loop!, () =>
        {
            _waiter = null;
            waiting.Complete(false);
        });
        waiting.WaitFor(this, () =>
        {
            timer.Cancel();
            waiting.Complete(true, _error);
        });
        timer.Set(timeoutMs);
        return waiting;
    }

    /// <summary>Supports <c>await</c>.</summary>
    public Procedure GetAwaiter() => this;

    /// <summary>Supports <c>await</c>: throws the exception of the completed procedure, if it has one.</summary>
    public void GetResult()
    {
        Check.That(IsCompleted);
        _error?.Throw();
    }

    /// <summary>Supports <c>await</c>: sets the waiter of a procedure that has not completed.</summary>
    public void OnCompleted(Action continuation)
    {
        Check.That(Loop is { IsOwned: true } && _waiter is null && !IsCompleted);
        _waiter = continuation;
    }

    internal void Suspend<TStateMachine>(Procedure awaited, ref TStateMachine stateMachine)
        where TStateMachine : IAsyncStateMachine =>
        // The first suspension copies the state machine to the heap.
        WaitFor(awaited, _resume ??= ((IAsyncStateMachine)stateMachine).MoveNext);

    internal void Complete(ExceptionDispatchInfo? error)
    {
        Check.That(!IsCompleted);
        (IsCompleted, _error) = (true, error);
        (_waiter ?? GetResult)();
    }

    private void WaitFor(Procedure awaited, Action waiter)
    {
        Loop ??= awaited.Loop;
        Check.That(Loop == awaited.Loop);
        awaited.OnCompleted(waiter);
    }
}

/// <summary>A <see cref="Procedure"/> that returns a value. Owned by its loop.</summary>
[AsyncMethodBuilder(typeof(ProcedureBuilder<>))]
public sealed class Procedure<T> : Procedure
{
    private T _result = default!;

    internal Procedure() { }

    /// <inheritdoc cref="Procedure.GetAwaiter"/>
    public new Procedure<T> GetAwaiter() => this;

    /// <summary>Supports <c>await</c>: returns the value of the completed procedure, or throws its exception.</summary>
    public new T GetResult()
    {
        base.GetResult();
        return _result;
    }

    internal void Complete(T result, ExceptionDispatchInfo? error = null)
    {
        _result = result;
        base.Complete(error);
    }
}
