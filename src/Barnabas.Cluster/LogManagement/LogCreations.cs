using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>Partitions of one topic that the metadata assigns to this node, and that have no replica yet.</summary>
internal sealed record MissingPartitions(string Topic, Uuid TopicId, List<int> Indexes);

/// <summary>A new log with the directory that was chosen for it.</summary>
internal sealed record PlannedLog(ReplicaDirectory Directory, NewLog Log);

/// <summary>
/// Creates logs in batches that share their syncs, on other loops, so that leader changes do not wait for the disk. Large metadata changes
/// have a separate queue and loop, so that they do not delay small ones. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
/// <param name="dependencies">The loops.</param>
/// <param name="busy">A partition waits for its name, and holds it until its log is passed on.</param>
/// <param name="assignments">Reported after each batch.</param>
/// <param name="plan">Returns where to create a partition's log, or null if none is to be created any more.</param>
/// <param name="created">Receives the logs of a batch in one directory, or the error that prevented them all. Releases their names.</param>
internal sealed class LogCreations(
    LocalReplicasDependencies dependencies,
    BusyNames busy,
    DirectoryAssignments assignments,
    Func<Uuid, int, PlannedLog?> plan,
    Action<PlannedLog[], PartitionLog[]?, IOException?> created
)
{
    /// <summary>A change with more partitions is large. Small batches sync each file, and so do not wait for other data.</summary>
    private const int MaxSmallChange = 60;

    private readonly Lane _small = new(dependencies.SmallCreations, maxBatch: 16);
    private readonly Lane _large = new(dependencies.LargeCreations, maxBatch: 1000);
    private readonly HashSet<Job> _unfinished = [];
    private readonly List<(Predicate<Job> Awaits, Action Done)> _waiting = [];
    private long _sequence;
    private bool _isStopping;

    /// <summary>Queues the partitions of the metadata change that ends at <paramref name="offset"/>. Nothing runs synchronously.</summary>
    public void Add(long offset, IReadOnlyList<MissingPartitions> topics)
    {
        var lane = topics.Sum(topic => topic.Indexes.Count) > MaxSmallChange ? _large : _small;
        foreach (var topic in topics)
        {
            var job = new Job(offset, topic, lane);
            _unfinished.Add(job);
            topic.Indexes.ForEach(index => Enqueue(job, index));
        }
    }

    /// <summary>
    /// Runs the action once the partitions of the changes up to an offset are created or have failed, or immediately if they are.
    /// </summary>
    /// <param name="offset">The metadata offset.</param>
    /// <param name="topics">The only topics to wait for, or null for all.</param>
    /// <param name="done">The action.</param>
    public void WhenCreated(long offset, IReadOnlySet<string>? topics, Action done)
    {
        _waiting.Add((job => job.Offset <= offset && topics?.Contains(job.Missing.Topic) != false, done));
        Notify();
    }

    /// <summary>Leaves the queued partitions to the next startup, and runs the action once the running batches have ended.</summary>
    public void Stop(Action stopped)
    {
        _isStopping = true;
        _waiting.Add((_ => true, stopped));
        Notify();
    }

    private void Enqueue(Job job, int index)
    {
        job.Queued.Enqueue(index);
        if (job.Queued.Count == 1)
        {
            // The smallest topic goes first.
            job.Lane.Jobs.Enqueue(job, (job.Missing.Indexes.Count, _sequence++));
        }

        if (!job.Lane.IsRunning && !_isStopping)
        {
            job.Lane.IsRunning = true;
            dependencies.Loop.Post(new ActionTask(() => RunBatch(job.Lane)));
        }
    }

    private void RunBatch(Lane lane)
    {
        var batch = TakeBatch(lane);
        assignments.Flush();
        lane.IsRunning = batch.Count > 0;
        if (lane.IsRunning)
        {
            lane.Loop.Post(
                new ActionTask(() =>
                {
                    var results = batch
                        .GroupBy(entry => entry.Log.Directory, entry => entry.Log)
                        .Select(logs => Create([.. logs], lane))
                        .ToList();
                    dependencies.Loop.Post(
                        new ActionTask(() =>
                        {
                            results.ForEach(result => created(result.Planned, result.Logs, result.Error));
                            batch.ForEach(entry => Finish(entry.Job));
                            RunBatch(lane);
                        })
                    );
                })
            );
        }

        Notify();
    }

    private List<(Job Job, PlannedLog Log)> TakeBatch(Lane lane)
    {
        var batch = new List<(Job Job, PlannedLog Log)>();
        while (!_isStopping && batch.Count < lane.MaxBatch && lane.Jobs.TryPeek(out var job, out _))
        {
            var index = job.Queued.Dequeue();
            if (job.Queued.Count == 0)
            {
                lane.Jobs.Dequeue();
            }

            var name = new TopicPartition(job.Missing.Topic, index);
            if (busy.Contains(name))
            {
                busy.Wait(name, () => Enqueue(job, index));
            }
            else if (plan(job.Missing.TopicId, index) is { } planned)
            {
                busy.Add(name);
                batch.Add((job, planned));
            }
            else
            {
                Finish(job);
            }
        }

        return batch;
    }

    // Runs on the lane's loop.
    private static (PlannedLog[] Planned, PartitionLog[]? Logs, IOException? Error) Create(PlannedLog[] planned, Lane lane)
    {
        try
        {
            var directory = planned[0].Directory;
            return (directory.Health.Failure ?? directory.Health.CheckpointShortage) is { } failure
                ? (planned, null, failure)
                : (planned, [.. directory.Files.CreateLogs([.. planned.Select(p => p.Log)], lane.Loop.NowWallMs).Select(o => o.Log)], null);
        }
        catch (IOException e)
        {
            return (planned, null, e);
        }
    }

    private void Finish(Job job)
    {
        if (--job.Remaining == 0)
        {
            _unfinished.Remove(job);
        }
    }

    private void Notify()
    {
        var isStopped = _isStopping && !_small.IsRunning && !_large.IsRunning;
        var ready = _waiting.FindAll(waiting => isStopped || !_unfinished.Any(job => waiting.Awaits(job)));
        _waiting.RemoveAll(ready.Contains);
        ready.ForEach(waiting => waiting.Done());
    }

    /// <summary>A queue of jobs, and the loop that runs one batch of them at a time.</summary>
    private sealed class Lane(Loop loop, int maxBatch)
    {
        public Loop Loop => loop;

        public int MaxBatch => maxBatch;

        public PriorityQueue<Job, (int Size, long Sequence)> Jobs { get; } = new();

        public bool IsRunning { get; set; }
    }

    /// <summary>The partitions of one topic in one metadata change.</summary>
    private sealed class Job(long offset, MissingPartitions missing, Lane lane)
    {
        public long Offset => offset;

        public MissingPartitions Missing => missing;

        public Lane Lane => lane;

        public Queue<int> Queued { get; } = new();

        /// <summary>The partitions that are queued, wait for their name, or are being created.</summary>
        public int Remaining { get; set; } = missing.Indexes.Count;
    }
}
