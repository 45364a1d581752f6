using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Copying;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Runs the copies of truncated records in a log directory, and lists them until the operator deletes them. One copy runs at a time, so
/// each knows the space that the others have taken. Owned by the directory's maintenance loop; any thread may call its members.
/// </summary>
public sealed class TailStore
{
    private const long CheckMs = 5000,
        HoldMs = 30_000;

    private readonly Loop _loop;
    private readonly DirectoryHealth _health;
    private readonly Action<KeptTail> _report;
    private readonly LoopTimer _timer;

    // At most one for each replica.
    private readonly Queue<Job> _jobs = [];
    private readonly SortedDictionary<string, KeptTail> _kept = new(StringComparer.Ordinal);

    // The directories that are not reported before a deadline, because the leader may show that it has lost nothing.
    private readonly Dictionary<string, long> _doubtsUntilUs = [];

    // An error expires, because a follower stops retrying when its leader changes.
    private readonly Dictionary<TopicPartition, (KeptTail Tail, long UntilUs)> _errors = [];
    private volatile KeptTail[] _current = [];

    /// <summary>Starts reading the directories of earlier runs.</summary>
    /// <param name="directories">The directories.</param>
    /// <param name="loop">The maintenance loop.</param>
    /// <param name="health">The state of the log directory.</param>
    /// <param name="report">Logs new records in a directory, or a copy that has to wait. Called on the loop.</param>
    public TailStore(TailDirectories directories, Loop loop, DirectoryHealth health, Action<KeptTail> report)
    {
        (Directories, _loop, _health, _report) = (directories, loop, health, report);
        _timer = new LoopTimer(loop, Check);
        foreach (var found in directories.Found)
        {
            Post(() =>
            {
                Run(() => directories.RemovePartial(found.Path));
                Read(found.Partition, found.Path);
                Publish();
            });
        }
    }

    /// <summary>The directories with committed records, and the copies that have to wait.</summary>
    public IReadOnlyList<KeptTail> Current => _current;

    internal TailDirectories Directories { get; }

    /// <summary>Runs a copy until it or its replica ends. Then disposes the copy, and posts the callback to the shard.</summary>
    internal void Start(Replica replica, TailCopy copy, bool isDoubtful, Action done) =>
        Post(() =>
        {
            _jobs.Enqueue(new(replica, copy, isDoubtful, done));
            if (_jobs.Count == 1)
            {
                Step();
            }
        });

    /// <summary>Reports a doubtful directory if the leader has lost its records, and otherwise deletes it.</summary>
    internal void Resolve(string path, bool isLost) =>
        Post(() =>
        {
            if (_doubtsUntilUs.Remove(path) && _kept.TryGetValue(path, out var tail))
            {
                if (!isLost && Run(() => Directories.Remove(path)) is null)
                {
                    _kept.Remove(path);
                }
                else
                {
                    _report(tail);
                }

                Publish();
            }
        });

    private void Post(Action action) => _loop.Post(new ActionTask(action));

    private void Step()
    {
        var job = _jobs.Peek();
        var (copy, hasEnded) = (job.Copy, job.Replica.HasEnded);
        var error = hasEnded ? null : Run(() => _health.FreeSpace.RecordWrite(copy.Step(HasSpace))) ?? copy.Tail.Error;
        if (hasEnded || error is not null || copy.IsComplete)
        {
            Finish(_jobs.Dequeue(), error);
        }

        if (_jobs.Count > 0)
        {
            Post(Step);
        }
    }

    // Without a reserve, appends are accepted until the disk is full.
    private bool HasSpace(long bytes) => _health.FreeSpace.Has(bytes) && bytes < _health.FreeSpace.FreeBytes;

    private void Finish(Job job, string? error)
    {
        var (tail, untilUs) = (job.Copy.Tail, _loop.DueIn(HoldMs));
        job.Copy.Dispose();
        var hadError = _errors.Remove(tail.Partition);
        if (!job.Copy.IsComplete)
        {
            Run(() => Directories.RemovePartial(tail.Path));
        }

        if (error is not null)
        {
            _errors[tail.Partition] = (tail with { Error = error }, untilUs);
            if (!hadError)
            {
                _report(_errors[tail.Partition].Tail);
            }
        }

        // A directory that also has records which are certainly lost is not in doubt.
        var hasCertainLoss = !_doubtsUntilUs.Remove(tail.Path) && _kept.ContainsKey(tail.Path);
        if (job.IsDoubtful && job.Copy.IsComplete && !hasCertainLoss)
        {
            _doubtsUntilUs[tail.Path] = untilUs;
        }

        Read(tail.Partition, tail.Path);
        if (job.Copy.IsComplete && _kept.TryGetValue(tail.Path, out var kept) && IsReported(kept))
        {
            _report(kept);
        }

        Publish();
        job.Replica.Shard.Loop.Post(new ActionTask(job.Done));
    }

    private void Check()
    {
        foreach (var tail in _kept.Values.ToList())
        {
            Read(tail.Partition, tail.Path);
        }

        foreach (var (partition, _) in _errors.Where(error => error.Value.UntilUs <= _loop.NowUs).ToList())
        {
            _errors.Remove(partition);
        }

        foreach (var (path, _) in _doubtsUntilUs.Where(doubt => doubt.Value <= _loop.NowUs).ToList())
        {
            Resolve(path, isLost: true);
        }

        Publish();
    }

    private void Read(TopicPartition partition, string path) =>
        Run(() =>
        {
            if (Directories.Read(partition, path) is { } tail)
            {
                _kept[path] = tail;
            }
            else
            {
                _kept.Remove(path);
                _doubtsUntilUs.Remove(path);
            }
        });

    private bool IsReported(KeptTail tail) => tail.FirstOffset < tail.HighWatermark && !_doubtsUntilUs.ContainsKey(tail.Path);

    private void Publish()
    {
        _current = [.. _errors.Values.Select(error => error.Tail).Concat(_kept.Values.Where(IsReported)).DistinctBy(tail => tail.Path)];
        if (_kept.Count + _errors.Count > 0)
        {
            _timer.Set(CheckMs);
        }
    }

    // Returns the error, or null.
    private string? Run(Action operation)
    {
        if (_health.Failure is { } failure)
        {
            return failure.Message;
        }

        try
        {
            operation();
            return null;
        }
        catch (IOException e)
        {
            if (e is ResourceExhaustedException exhausted)
            {
                _health.OnResourceExhausted(exhausted);
            }
            else if (DirectoryHealth.IsDiskFailure(e))
            {
                _health.Fail("keeping truncated records", e);
            }

            return e.Message;
        }
    }

    private sealed record Job(Replica Replica, TailCopy Copy, bool IsDoubtful, Action Done);
}
