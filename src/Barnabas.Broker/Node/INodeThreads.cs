using Barnabas.Base.Loops;

namespace Barnabas.Broker.Node;

/// <summary>Gives the loops of a node their threads: those of the process, or the simulator's scheduler. Any thread may ask.</summary>
internal interface INodeThreads
{
    /// <summary>For connections and shards: nobody may block there.</summary>
    IReadOnlyList<ILoopHost> Io { get; }

    /// <summary>For controller and Raft, which must never wait behind a produce.</summary>
    ILoopHost Control { get; }

    /// <summary>For loops whose turns may block.</summary>
    ILoopHost Background { get; }

    /// <summary>For loops that keep a core busy for long; whoever answers requests does not wait for them.</summary>
    ILoopHost Cleaning { get; }

    /// <summary>A thread for loops that may wait long for a disk, so that nobody else waits with them; it is there from the first turn on.</summary>
    ILoopHost NewDiskHost();

    /// <summary>
    /// Runs <paramref name="work"/>, which may block, for each number below <paramref name="count"/>, on as many threads as there are cores;
    /// behind the last, <paramref name="done"/> on one of them.
    /// </summary>
    void Spread(int count, Action<int> work, Action done);
}
