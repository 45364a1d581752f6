using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Raft;

/// <summary>A unit of blocking work on the metadata log's files.</summary>
/// <param name="Run">The work. It may run again after a <see cref="ShortageException"/>.</param>
/// <param name="Drop">Releases the job's resources if it fails.</param>
internal readonly record struct MetadataJob(Action Run, Action Drop);

/// <summary>
/// Runs blocking jobs on the metadata log's files in order. If a job runs out of disk space or file descriptors, the whole queue waits and
/// retries. Owned by a dedicated background loop.
/// </summary>
/// <param name="loop">The dedicated loop.</param>
/// <param name="report">Logs when the queue starts waiting and when it resumes.</param>
/// <param name="fail">Receives the exception of a failed job.</param>
internal sealed class MetadataJobs(Loop loop, Action<string> report, Action<Exception> fail)
{
    private const long AgainUs = 500_000;
    private readonly Queue<MetadataJob> _jobs = new();
    private ActionTimer? _again;
    private bool _mayWait, _isWaiting, _isPaused;

    /// <summary>
    /// Sets whether jobs wait for resources instead of failing. They do not during startup and shutdown, which must finish and report the
    /// error. Any thread may call it.
    /// </summary>
    public void Wait(bool mayWait) => loop.Post(new ActionTask(() =>
    {
        _mayWait = mayWait;
        RunAll();
    }));

    /// <summary>Queues a job. Any thread may call it.</summary>
    public void Post(MetadataJob job) => loop.Post(new ActionTask(() =>
    {
        _jobs.Enqueue(job);
        if (!_isWaiting)
        {
            RunAll();
        }
    }));

    /// <summary>
    /// Runs <paramref name="paused"/> after the jobs already queued, and holds later jobs until <see cref="Resume"/>. Any thread may call
    /// it.
    /// </summary>
    public void Pause(Action paused) => Post(new MetadataJob(
        () =>
        {
            _isPaused = true;
            paused();
        },
        static () => { }));

    /// <summary>Ends a pause. Any thread may call it.</summary>
    public void Resume() => loop.Post(new ActionTask(() =>
    {
        _isPaused = false;
        RunAll();
    }));

    private void RunAll()
    {
        while (!_isPaused && _jobs.TryPeek(out var job))
        {
            try
            {
                job.Run();
            }
            catch (ShortageException e) when (_mayWait)
            {
                Tell(isWaiting: true, $"cannot write the metadata log; metadata changes wait until the write succeeds: {e.Message}");
                _again ??= new ActionTimer(RunAll);
                loop.Timers.Set(_again, loop.NowUs + AgainUs);
                return;
            }
            catch (Exception e) when (e is IOException or MalformedException)
            {
                job.Drop();
                fail(e);
            }

            _jobs.Dequeue();
        }

        Tell(isWaiting: false, "metadata log writes have resumed");
    }

    private void Tell(bool isWaiting, string text)
    {
        if (isWaiting != _isWaiting)
        {
            _isWaiting = isWaiting;
            report(text);
        }
    }
}
