using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.Controller;

namespace Barnabas.Broker.Node;

/// <summary>The configuration and platform that a node runs with. Immutable.</summary>
internal sealed record NodeCoreSetup
{
    public required BrokerConfig Config { get; init; }

    /// <summary>Told what an operator should know.</summary>
    public required OperatorLog Log { get; init; }

    /// <summary>The clock of every timeout and timestamp.</summary>
    public required IClock Clock { get; init; }

    /// <summary>Where the directories lie.</summary>
    public required IDisk Disk { get; init; }

    /// <summary>Carries the bytes.</summary>
    public required IWire Wire { get; init; }

    /// <summary>Run the loops.</summary>
    public required INodeThreads Threads { get; init; }

    /// <summary>The node's own.</summary>
    public required Randomness Randomness { get; init; }

    /// <summary>Told, on any thread, why the node cannot go on by itself.</summary>
    public required Action<Exception> Failed { get; init; }

    /// <summary>False for a node whose quorum nobody else may talk to.</summary>
    public bool OpensController { get; init; } = true;

    /// <summary>True while the process has hardly any memory left. Any thread asks.</summary>
    public Func<bool> LacksMemory { get; init; } = static () => false;

    /// <summary>What the machine has, or the container; of none, old records that are read get no place in the page cache.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>Why the process has no place for so many new partitions, whatever the disks have.</summary>
    public Func<int, Refusal> JudgeProcess { get; init; } = _ => Refusal.None;

    /// <summary>The last word on the configuration of logs.</summary>
    public NodeShape Shape { get; init; } = NodeShape.Configured;

    /// <summary>Called when everything is there and no client has come in: the last moment to put something before the handlers.</summary>
    public Action<NodeCore> Opening { get; init; } = _ => { };

    /// <summary>True to open the partitions before the broker may lead them, as one does that comes back into their replicas.</summary>
    public bool LeadsLate { get; init; }
}
