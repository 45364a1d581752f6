using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Cluster;

namespace Barnabas.Broker.Node;

/// <summary>The configuration and platform that a node runs with. Immutable.</summary>
internal sealed record NodeDependencies
{
    public required BrokerConfig Config { get; init; }

    public required OperatorLog Log { get; init; }

    /// <summary>The clock for all timeouts and timestamps.</summary>
    public required IClock Clock { get; init; }

    /// <summary>The file system of the data directories.</summary>
    public required IDisk Disk { get; init; }

    /// <summary>The socket transport.</summary>
    public required ITransport Transport { get; init; }

    /// <summary>The threads that run the node's loops.</summary>
    public required INodeThreads Threads { get; init; }

    /// <summary>A source of randomness that only this node uses.</summary>
    public required Randomness Randomness { get; init; }

    /// <summary>Called on any thread with the node's first fatal failure.</summary>
    public required Action<Exception> Failed { get; init; }

    /// <summary>Whether the controller listener is opened. Without it, no other node or tool can reach the quorum.</summary>
    public bool OpensController { get; init; } = true;

    /// <summary>Returns whether the process is low on memory. Called on any thread.</summary>
    public Func<bool> IsLowOnMemory { get; init; } = static () => false;

    /// <summary>The memory of the host or container. If it is 0, reads of old records are not kept in the page cache.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>Supplies the memory for reads of old records, or null for ordinary memory.</summary>
    public PageAllocator? ColdPages { get; init; }

    /// <summary>Returns an error if the process lacks the resources, other than disk space, for this many new partitions.</summary>
    public Func<int, ApiError> CheckProcessCapacity { get; init; } = _ => ApiError.None;

    /// <summary>Runs an action for each index below a count concurrently, and waits for them. Null if there are no threads.</summary>
    public Action<int, Action<int>>? ForEach { get; init; }

    /// <summary>Creates the store of the second tier, without contacting it. Required if tiered storage is enabled.</summary>
    public Func<IObjectStore>? CreateObjectStore { get; init; }

    /// <summary>Overrides of the log configuration.</summary>
    public LogOverrides LogOverrides { get; init; } = LogOverrides.None;

    /// <summary>Called just before the first client is accepted, which is the last chance to wrap the handlers.</summary>
    public Action<NodeCore> Opening { get; init; } = _ => { };

    /// <summary>Whether a single node opens its logs before it is unfenced, as a broker with peers always does.</summary>
    public bool UnfencesAfterOpeningLogs { get; init; }
}
