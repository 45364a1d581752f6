using System.Threading.Tasks.Sources;
using Barnabas.Base.Loops;
using Barnabas.Client.Consuming.Fetching;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The reader's question for more records, and its answer. Used again and again by the one that reads; while the question is open it belongs to
/// the client's loop.
/// </summary>
internal sealed class PartTaker(Action<PartTaker> ask) : LoopTask, IValueTaskSource<FetchedPart?>
{
    private ManualResetValueTaskSourceCore<FetchedPart?> _answer = new() { RunContinuationsAsynchronously = true };

    /// <summary>What the reader had, and is done with; or null.</summary>
    public FetchedPart? Returned { get; private set; }

    /// <summary>True when the reader goes for good, and wants nothing.</summary>
    public bool IsLast { get; private set; }

    /// <summary>
    /// Null unless the reader holds an incomplete batch. Then the number of milliseconds after which it wants null instead of a part.
    /// </summary>
    public long? BatchWaitMs { get; private set; }

    /// <summary>
    /// When the reader last stopped waiting for records, by <see cref="Environment.TickCount64"/>. The loop records it, because the poll
    /// interval can be checked before the reader's continuation runs.
    /// </summary>
    public long WaitEndMs { get; private set; }

    /// <summary>When it fires, a question that waits is given up.</summary>
    public CancellationToken Cancel { get; set; }

    /// <summary>A question for the loop, which runs here at once if it is idle. Null for the end.</summary>
    public ValueTask<FetchedPart?> AskAsync(Loop loop, FetchedPart? returned, bool isLast = false, long? batchWaitMs = null)
    {
        _answer.Reset();
        (Returned, IsLast, BatchWaitMs) = (returned, isLast, batchWaitMs);
        loop.PostOrRun(this);
        return new ValueTask<FetchedPart?>(this, _answer.Version);
    }

    public override void Run() => ask(this);

    public void Answer(FetchedPart? part)
    {
        WaitEndMs = IsLast ? WaitEndMs : Environment.TickCount64;
        _answer.SetResult(part);
    }

    public void Fail(Exception error)
    {
        WaitEndMs = Environment.TickCount64;
        _answer.SetException(error);
    }

    FetchedPart? IValueTaskSource<FetchedPart?>.GetResult(short token) => _answer.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<FetchedPart?>.GetStatus(short token) => _answer.GetStatus(token);

    void IValueTaskSource<FetchedPart?>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _answer.OnCompleted(continuation, state, token, flags);
}
