using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.Partitions.DiskHealth;

/// <summary>
/// The disk state of one log directory: failure, free space and write latency. Owned by no loop: any thread may report or read, with one
/// volatile read per check.
/// </summary>
/// <param name="path">The log directory.</param>
/// <param name="failed">Called once, on the reporting thread, when the directory goes offline.</param>
public sealed class DirectoryHealth(string path, Action<string, IOException> failed)
{
    private volatile Impairment _demotion;
    private IOException? _failure;

    public string Path => path;

    /// <summary>The error that took the directory offline, or null. The directory stays offline until the broker restarts.</summary>
    public IOException? Failure => Volatile.Read(ref _failure);

    /// <summary>Receives the failures that affect only a request or a partition.</summary>
    public ContainedFailures Failures { get; init; } = new();

    /// <summary>
    /// Called on the shard when a replica has gone offline although the directory is healthy. Set once, before the first replica is
    /// created.
    /// </summary>
    internal Action<Replica>? ReplicaFailed { get; set; }

    /// <summary>
    /// Called on the shard when a follower first reaches its leader's high watermark. Set once, before the first replica is created.
    /// </summary>
    internal Action<Replica>? ReplicaCaughtUp { get; set; }

    /// <summary>Receives the calls of <see cref="Replica.Suspect"/>. Set once, before the first replica is created.</summary>
    internal Action<Replica, long>? Suspected { get; set; }

    /// <summary>
    /// The error for which the checkpoints still name a removed log, or null. Meanwhile, no log is created, because one with that name
    /// would inherit the offsets after a crash. Thread-safe.
    /// </summary>
    internal ResourceExhaustedException? CheckpointShortage
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The space available for appends.</summary>
    public DirectoryFreeSpace FreeSpace { get; } = new();

    /// <summary>Why the controller keeps the replicas out of those ISRs that can spare them, if it does. Thread-safe.</summary>
    public Impairment Demotion
    {
        get => _demotion;
        set => _demotion = value;
    }

    /// <summary>Whether an acknowledgement has waited for a flush since this was last cleared. Thread-safe.</summary>
    public bool HasAwaitedFlush
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Detects slow writes.</summary>
    public SlowDiskDetector SlowDisk { get; } = new();

    /// <summary>
    /// Called on the shard when a replica's write fails for lack of space. Nothing from that turn was appended, and the log must be rewound
    /// before the next append. Set once, before the first replica is created.
    /// </summary>
    internal Action<Replica>? OutOfSpace { get; set; }

    /// <summary>
    /// Returns whether an operation on one partition's files has shown that the disk failed. Files that are corrupt, missing or
    /// inaccessible affect only their partition.
    /// </summary>
    public static bool IsDiskFailure(Exception error) =>
        error
            is IOException
                and not (CorruptLogException or FileNotFoundException or DirectoryNotFoundException or DiskAccessException)
                and not PartitionNameException;

    /// <summary>Records the size and latency of a write that has just ended. Runs on the shard that wrote.</summary>
    internal void RecordWrite(int bytes, long startUs, Loop loop)
    {
        FreeSpace.RecordWrite(bytes);
        var endUs = loop.MeasureUs();
        SlowDisk.RecordWrite(endUs - startUs, endUs, loop);
    }

    /// <summary>Called on the reporting thread when a resource other than disk space is exhausted. Set once, before first use.</summary>
    public Action<ResourceExhaustedException>? ResourceExhausted { get; set; }

    /// <summary>
    /// Reports an operation that failed for lack of a resource and will be retried. The directory stays online. Thread-safe.
    /// </summary>
    public void OnResourceExhausted(ResourceExhaustedException error)
    {
        if (error is DiskFullException)
        {
            FreeSpace.MarkFull();
        }
        else
        {
            ResourceExhausted?.Invoke(error);
        }
    }

    /// <summary>
    /// Runs a periodic disk operation unless the directory has failed. Resource exhaustion is tolerated; any other I/O error takes the
    /// directory offline.
    /// </summary>
    public void Guard(Action disk)
    {
        try
        {
            if (Failure is null)
            {
                disk();
            }
        }
        catch (ResourceExhaustedException e)
        {
            OnResourceExhausted(e);
        }
        catch (IOException e)
        {
            Fail(Path, e);
        }
    }

    /// <summary>Takes the directory offline, unless it is already offline.</summary>
    public void Fail(string operation, IOException error)
    {
        if (Interlocked.CompareExchange(ref _failure, error, null) is null)
        {
            failed(operation, error);
        }
    }
}
