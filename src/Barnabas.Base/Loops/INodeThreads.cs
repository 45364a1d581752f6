namespace Barnabas.Base.Loops;

/// <summary>Provides the threads for a node's loops: those of the process, or the simulator's scheduler. Any thread may use it.</summary>
public interface INodeThreads
{
    /// <summary>The number of loops of <see cref="Reading"/> that can wait for the disk at the same time.</summary>
    const int ReadingThreads = 6;

    /// <summary>The hosts for connections and shards, which must not block.</summary>
    IReadOnlyList<ILoopHost> Io { get; }

    /// <summary>The host for the controller and Raft, which must never wait for a produce request.</summary>
    ILoopHost Control { get; }

    /// <summary>The host for a loop that keeps running, with its timers, while all other threads hang. It starts on first use.</summary>
    ILoopHost Watchdog { get; }

    /// <summary>The host for loops that may block.</summary>
    ILoopHost Background { get; }

    /// <summary>The host for fetches that wait for the disk, which must not delay other blocking work.</summary>
    ILoopHost Reading { get; }

    /// <summary>The low-priority host for long CPU-bound work, which must not delay requests.</summary>
    ILoopHost Cleaning { get; }

    /// <summary>Returns a dedicated host for loops that may wait a long time for a disk. Its thread starts with the first turn.</summary>
    ILoopHost NewDiskHost();

    /// <summary>The host for calls to an object store, which may never return. Its loops must not use timers.</summary>
    ILoopHost Remote { get; }

    /// <summary>
    /// Runs <paramref name="work"/>, which may block, for each index below <paramref name="count"/> on several threads.
    /// <paramref name="done"/> runs on one of these threads after the last index is processed.
    /// </summary>
    void RunInParallel(int count, Action<int> work, Action done);
}
