using System.Threading.Tasks.Sources;
using Barnabas.Base.Loops;
using Barnabas.Client.Consuming.Fetching;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The read loop's reusable request for more fetched data. Owned by the client's loop while a request is pending, and by the read loop
/// otherwise.
/// </summary>
internal sealed class PartTaker(Action<PartTaker> ask) : LoopTask, IValueTaskSource<FetchedPart?>
{
    private ManualResetValueTaskSourceCore<FetchedPart?> _answer = new() { RunContinuationsAsynchronously = true };

    /// <summary>The data that the read loop gives back with this request, or null.</summary>
    public FetchedPart? Returned { get; private set; }

    /// <summary>Whether the read loop is ending, and wants no more data.</summary>
    public bool IsLast { get; private set; }

    /// <summary>
    /// If the read loop holds an incomplete batch, the number of milliseconds after which the request completes without data; otherwise
    /// null.
    /// </summary>
    public long? BatchWaitMs { get; private set; }

    /// <summary>
    /// When the reader last stopped waiting for records, by <see cref="Environment.TickCount64"/>. The loop records it, because the poll
    /// interval can be checked before the reader's continuation runs.
    /// </summary>
    public long WaitEndMs { get; private set; }

    /// <summary>Cancels a pending request.</summary>
    public CancellationToken Cancel { get; set; }

    /// <summary>Submits the request to the client's loop, inline if the loop is idle. The result is null if no data follows.</summary>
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
