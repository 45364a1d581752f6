using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Raft;

/// <summary>One piece of work on the files of the metadata log.</summary>
/// <param name="Run">Does it; after a <see cref="ShortageException"/> it may run again.</param>
/// <param name="Drop">Lets go of what it holds, where it did not end well.</param>
internal readonly record struct MetadataJob(Action Run, Action Drop);

/// <summary>
/// What blocks on the files of the metadata log, one job after the other: one that finds no room has all others wait with it until there is
/// some. Owned by a loop of its own beside the metadata's.
/// </summary>
/// <param name="loop">Not used by anyone else.</param>
/// <param name="report">Takes a sentence for the operator, when the jobs begin to wait and when they go on.</param>
/// <param name="fail">Takes the fault of a job that did not end well.</param>
internal sealed class MetadataJobs(Loop loop, Action<string> report, Action<Exception> fail)
{
    private const long AgainUs = 500_000;
    private readonly Queue<MetadataJob> _jobs = new();
    private ActionTimer? _again;
    private bool _mayWait, _isWaiting, _isPaused;

    /// <summary>
    /// From now on jobs wait for room, or do not: a node that starts or stops must come to an end, and says why. Any thread.
    /// </summary>
    public void Wait(bool mayWait) => loop.Post(new ActionTask(() =>
    {
        _mayWait = mayWait;
        RunAll();
    }));

    /// <summary>Runs a job behind those that were posted before. Any thread.</summary>
    public void Post(MetadataJob job) => loop.Post(new ActionTask(() =>
    {
        _jobs.Enqueue(job);
        if (!_isWaiting)
        {
            RunAll();
        }
    }));

    /// <summary>
    /// Runs <paramref name="paused"/> behind the jobs that were posted before; those behind it wait for <see cref="Resume"/>. Any thread.
    /// </summary>
    public void Pause(Action paused) => Post(new MetadataJob(
        () =>
        {
            _isPaused = true;
            paused();
        },
        static () => { }));

    /// <summary>Ends a pause. Any thread.</summary>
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
                Tell(isWaiting: true, $"the metadata waits for the disk, and so does who changes it: {e.Message}");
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

        Tell(isWaiting: false, "the metadata is written again");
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
