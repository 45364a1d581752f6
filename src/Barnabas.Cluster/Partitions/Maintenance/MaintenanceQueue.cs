using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;

namespace Barnabas.Cluster.Partitions.Maintenance;

/// <summary>A change to the files of a log.</summary>
/// <param name="Log">The log.</param>
/// <param name="Run">Performs the change. May run again after a <see cref="ResourceExhaustedException"/>.</param>
/// <param name="Drop">Releases the job's resources if it will never run, because its log was removed or has failed.</param>
internal readonly record struct MaintenanceJob(PartitionLog Log, Action Run, Action Drop);

/// <summary>
/// Runs file changes for a log directory in submission order. A job that finds no free space blocks later jobs until space is available.
/// Owned by the directory's maintenance loop.
/// </summary>
internal sealed class MaintenanceQueue
{
    private const long RetryUs = 500_000;
    private readonly Loop _loop;
    private readonly DirectoryHealth _health;
    private readonly Action<PartitionLog, Exception> _logFailed;
    private readonly ActionTimer _retryTimer;
    private readonly HashSet<PartitionLog> _failedLogs = [];
    private Queue<MaintenanceJob> _jobs = new();
    private bool _isEnding;

    /// <summary>Creates an empty queue. <paramref name="logFailed"/> is called if a job fails although the disk is healthy.</summary>
    public MaintenanceQueue(Loop loop, DirectoryHealth health, Action<PartitionLog, Exception> logFailed)
    {
        _logFailed = logFailed;
        _loop = loop;
        _health = health;
        _retryTimer = new ActionTimer(RunAll);
    }

    /// <summary>Queues a job, and runs it immediately if no other job is waiting.</summary>
    public void Add(MaintenanceJob job)
    {
        _jobs.Enqueue(job);
        if (_jobs.Count == 1)
        {
            RunAll();
        }
    }

    /// <summary>Drops the jobs of a removed log, which must not run after another log has taken its directory name.</summary>
    public void Drop(PartitionLog log)
    {
        _failedLogs.Remove(log);
        var waiting = _jobs;
        _jobs = new Queue<MaintenanceJob>(waiting.Where(job => job.Log != log));
        foreach (var job in waiting.Where(job => job.Log == log))
        {
            job.Drop();
        }
    }

    /// <summary>Whether jobs are waiting for free space.</summary>
    public bool IsWaiting => _jobs.Count > 0;

    /// <summary>
    /// Stops waiting for free space, at shutdown. A job that still finds the disk full takes the directory offline, and the next startup
    /// recovers its logs.
    /// </summary>
    public void End()
    {
        _isEnding = true;
        _loop.Timers.Cancel(_retryTimer);
        RunAll();
    }

    private void RunAll()
    {
        while (_jobs.TryPeek(out var job))
        {
            // A failed flush is never retried, because a later fsync can succeed after the data was lost.
            if (_health.Failure is not null || _failedLogs.Contains(job.Log))
            {
                _jobs.Dequeue();
                job.Drop();
                continue;
            }

            try
            {
                job.Run();
                _jobs.Dequeue();
            }
            catch (ResourceExhaustedException e) when (!_isEnding)
            {
                _health.OnResourceExhausted(e);
                _loop.Timers.Set(_retryTimer, _loop.NowUs + RetryUs);
                return;
            }
            catch (IOException e) when (DirectoryHealth.IsDiskFailure(e))
            {
                _health.Fail($"{job.Log.Partition}", e);
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                _failedLogs.Add(job.Log);
                _logFailed(job.Log, e);
            }
        }
    }
}
