using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Runs work on the metadata loop or in the metadata log's job queue, and fails the node if that work hits an I/O error or corrupt data.
/// Immutable; any thread may use it.
/// </summary>
internal sealed class MetadataExecutor
{
    private readonly Loop _loop;
    private readonly MetadataJobQueue _jobs;
    private readonly Action<Exception> _fail;

    /// <param name="loop">The metadata loop.</param>
    /// <param name="background">A dedicated loop for the jobs, which may block.</param>
    /// <param name="report">Logs a warning.</param>
    /// <param name="fail">Fails the node. Called on the metadata loop.</param>
    /// <param name="mayWaitForever">Returns whether a lasting shortage need not fail the node. Called on the metadata loop.</param>
    public MetadataExecutor(Loop loop, Loop background, Action<string> report, Action<Exception> fail, Func<bool> mayWaitForever)
    {
        _loop = loop;
        _fail = fail;
        _jobs = new MetadataJobQueue(background, report, PostFailure, cause => Post(() =>
            {
                if (!mayWaitForever())
                {
                    fail(cause);
                }
            }));
    }

    /// <summary>
    /// Runs an action on the metadata loop. A failure takes effect before the next task, so a broken log accepts no more writes.
    /// </summary>
    public void Post(Action action) => _loop.Post(new ActionTask(() => Run(action, _fail)));

    /// <summary>Like <see cref="Post"/>, but runs the action now. Call it on the metadata loop.</summary>
    public void Run(Action action) => Run(action, _fail);

    /// <summary>Runs an action on the calling thread, and posts its failure to the metadata loop.</summary>
    public void RunGuarded(Action action) => Run(action, PostFailure);

    /// <summary>Fails the node from any thread.</summary>
    public void PostFailure(Exception cause) => _loop.Post(new ActionTask(() => _fail(cause)));

    /// <summary>Queues a blocking job on the log's files. Jobs run in order, and one that runs out of disk space may run again.</summary>
    /// <param name="job">The work.</param>
    /// <param name="release">Releases the job's resources if it fails.</param>
    public void PostJob(Action job, Action? release = null) => _jobs.Post(new MetadataJob(job, release ?? (static () => { })));

    /// <summary>
    /// Runs an action that changes the log's files on the metadata loop while no job runs. The action may block, because a follower has
    /// nothing more urgent to do on that loop.
    /// </summary>
    public void PostExclusive(Action action) =>
        _jobs.Pause(() =>
            Post(() =>
            {
                try
                {
                    action();
                }
                finally
                {
                    _jobs.Resume();
                }
            })
        );

    /// <inheritdoc cref="MetadataJobQueue.SetWaitForResources"/>
    public void SetWaitForFreeSpace(bool mayWait) => _jobs.SetWaitForResources(mayWait);

    private static void Run(Action action, Action<Exception> fail)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or MalformedException)
        {
            fail(e);
        }
    }
}
