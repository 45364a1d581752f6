namespace Barnabas.Base.Loops;

/// <summary>
/// The waits of the procedures of an owner that can stop. After that, those procedures never resume, and run no <c>finally</c> block.
/// Immutable; use it on the loop.
/// </summary>
/// <param name="loop">The owner's loop.</param>
/// <param name="post">Runs an action in a later task of that loop, unless the owner has stopped by then. Called from any thread.</param>
public sealed class ProcedureSteps(Loop loop, Action<Action> post)
{
    /// <inheritdoc cref="Procedure.FromCallback"/>
    public Procedure<T> FromCallback<T>(Action<Action<T>> start)
    {
        var procedure = new Procedure<T> { Loop = loop };
        start(result => post(() => procedure.Complete(result)));
        return procedure;
    }

    /// <inheritdoc cref="Procedure.FromCallback"/>
    public Procedure FromCallback(Action<Action> start) => FromCallback<bool>(done => start(() => done(true)));

    /// <summary>Lets the loop run its other tasks.</summary>
    public Procedure YieldAsync() => FromCallback(done => done());

    /// <summary>Waits for some microseconds.</summary>
    public Procedure DelayAsync(long delayUs) => FromCallback(done => loop.Timers.Set(new ActionTimer(done), loop.NowUs + delayUs));
}
