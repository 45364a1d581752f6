using System.Threading.Tasks.Sources;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The read loop's reusable request for more fetched data. Owned by the client's loop while a request is pending, and by the read loop
/// otherwise.
/// </summary>
internal sealed class FetchWaiter(Action<FetchWaiter> onRequest) : LoopTask, IValueTaskSource<CompletedFetch?>
{
    private ManualResetValueTaskSourceCore<CompletedFetch?> _result = new() { RunContinuationsAsynchronously = true };

    /// <summary>The previous fetched data, which the read loop returns to the buffer with this request, or null.</summary>
    public CompletedFetch? Returned { get; private set; }

    /// <summary>Whether the read loop is ending, and wants no more data.</summary>
    public bool IsLast { get; private set; }

    /// <summary>
    /// If the read loop holds an incomplete batch, the number of milliseconds after which the request completes without data; otherwise
    /// null.
    /// </summary>
    public long? BatchWaitMs { get; private set; }

    /// <summary>
    /// When the read loop last stopped waiting for records, by <see cref="ClientPlatform.NowMs"/>. The client's loop sets it, because
    /// <c>max.poll.interval.ms</c> can be checked before the read loop resumes.
    /// </summary>
    public long WaitEndMs { get; private set; }

    /// <summary>Cancels a pending request.</summary>
    public CancellationToken CancellationToken { get; set; }

    /// <summary>Submits the request to the client's loop, inline if the loop is idle. The result is null if no data follows.</summary>
    public ValueTask<CompletedFetch?> RequestAsync(Loop loop, CompletedFetch? returned, bool isLast = false, long? batchWaitMs = null)
    {
        _result.Reset();
        Returned = returned;
        IsLast = isLast;
        BatchWaitMs = batchWaitMs;
        loop.PostOrRun(this);
        return new ValueTask<CompletedFetch?>(this, _result.Version);
    }

    public override void Run() => onRequest(this);

    public void Complete(CompletedFetch? fetched)
    {
        WaitEndMs = IsLast ? WaitEndMs : ClientPlatform.NowMs;
        _result.SetResult(fetched);
    }

    public void Fail(Exception error)
    {
        WaitEndMs = ClientPlatform.NowMs;
        _result.SetException(error);
    }

    CompletedFetch? IValueTaskSource<CompletedFetch?>.GetResult(short token) => _result.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<CompletedFetch?>.GetStatus(short token) => _result.GetStatus(token);

    void IValueTaskSource<CompletedFetch?>.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    ) => _result.OnCompleted(continuation, state, token, flags);
}
