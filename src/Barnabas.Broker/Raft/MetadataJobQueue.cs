using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Raft;

/// <summary>A unit of blocking work on the metadata log's files.</summary>
/// <param name="Run">The work. It may run again after a <see cref="ResourceExhaustedException"/>.</param>
/// <param name="Release">Releases the job's resources if it fails.</param>
internal readonly record struct MetadataJob(Action Run, Action Release);

/// <summary>
/// Runs blocking jobs on the metadata log's files in order. If a job runs out of disk space or file descriptors, the whole queue waits and
/// retries. Owned by a dedicated background loop.
/// </summary>
/// <param name="loop">The dedicated loop.</param>
/// <param name="report">Logs when the queue starts waiting and when it resumes.</param>
/// <param name="fail">Receives the exception of a failed job.</param>
/// <param name="overdue">Receives each error of a job that has waited for <see cref="MetadataWriteRetry.MaxWaitMs"/>.</param>
internal sealed class MetadataJobQueue(Loop loop, Action<string> report, Action<Exception> fail, Action<Exception> overdue)
{
    private const long RetryUs = 500_000;
    private readonly Queue<MetadataJob> _jobs = new();
    private ActionTimer? _retryTimer;
    private long? _firstFailureUs;
    private bool _mayWait,
        _isWaiting,
        _isPaused;

    /// <summary>
    /// Sets whether jobs wait for resources instead of failing. Jobs do not wait during startup and shutdown, which must finish and report
    /// the error. Any thread may call it.
    /// </summary>
    public void SetWaitForResources(bool mayWait) =>
        loop.Post(
            new ActionTask(() =>
            {
                _mayWait = mayWait;
                RunAll();
            })
        );

    /// <summary>Queues a job. Any thread may call it.</summary>
    public void Post(MetadataJob job) =>
        loop.Post(
            new ActionTask(() =>
            {
                _jobs.Enqueue(job);
                if (!_isWaiting)
                {
                    RunAll();
                }
            })
        );

    /// <summary>
    /// Runs <paramref name="paused"/> after the jobs already queued, and holds later jobs until <see cref="Resume"/>. Any thread may call
    /// it.
    /// </summary>
    public void Pause(Action paused) =>
        Post(
            new MetadataJob(
                () =>
                {
                    _isPaused = true;
                    paused();
                },
                static () => { }
            )
        );

    /// <summary>Ends a pause. Any thread may call it.</summary>
    public void Resume() =>
        loop.Post(
            new ActionTask(() =>
            {
                _isPaused = false;
                RunAll();
            })
        );

    private void RunAll()
    {
        while (!_isPaused && _jobs.TryPeek(out var job))
        {
            try
            {
                job.Run();
            }
            catch (ResourceExhaustedException e) when (_mayWait)
            {
                ReportState(isWaiting: true, $"cannot write the metadata log; metadata changes wait until the write succeeds: {e.Message}");
                _firstFailureUs ??= loop.NowUs;
                if (loop.NowUs - _firstFailureUs >= MetadataWriteRetry.MaxWaitMs * 1000)
                {
                    overdue(e);
                }

                _retryTimer ??= new ActionTimer(RunAll);
                loop.Timers.Set(_retryTimer, loop.NowUs + RetryUs);
                return;
            }
            catch (Exception e) when (e is IOException or MalformedException)
            {
                job.Release();
                fail(e);
            }

            _jobs.Dequeue();
            _firstFailureUs = null;
        }

        ReportState(isWaiting: false, "metadata log writes have resumed");
    }

    private void ReportState(bool isWaiting, string message)
    {
        if (isWaiting != _isWaiting)
        {
            _isWaiting = isWaiting;
            report(message);
        }
    }
}
