namespace Barnabas.Broker.Healing;

/// <summary>What the detectors have found at one tick. Durations are in milliseconds. Immutable.</summary>
internal readonly record struct NodeFacts
{
    /// <summary>For how long a disk operation or a thread has hung.</summary>
    public long StalledMs => Math.Max(DirectoryStalledMs, Math.Max(IoStalledMs, ControlStalledMs));

    /// <summary>For how long the thread of a log directory has hung.</summary>
    public long DirectoryStalledMs { get; init; }

    /// <summary>For how long an I/O thread has hung.</summary>
    public long IoStalledMs { get; init; }

    /// <summary>For how long the thread or the syncs of the metadata have hung.</summary>
    public long ControlStalledMs { get; init; }

    /// <summary>Whether the controller has demoted a hung directory, because not all brokers hang.</summary>
    public bool IsHangConfirmed { get; init; }

    /// <summary>For how long no in-sync follower has fetched, or 0 if this broker has none.</summary>
    public long AllSilentMs { get; init; }

    /// <summary>Whether the controller has recently confirmed that this broker is not fenced.</summary>
    public bool HasSession { get; init; }
}

/// <summary>The condition of a whole node.</summary>
internal enum NodeCondition
{
    Healthy,

    /// <summary>Other brokers have probably taken over unnoticed. The broker makes its clients reconnect, so that they ask those.</summary>
    Isolated,

    /// <summary>A disk operation or a thread hangs, so the broker cannot fail the requests that wait for it.</summary>
    Stalled,
}

/// <summary>What happens to the connections of a node.</summary>
[Flags]
internal enum ConnectionActions
{
    None = 0,

    /// <summary>The clients must connect again, so that they ask for the current leaders.</summary>
    EvictClients = 1,

    /// <summary>Clients and other brokers are refused, because their requests would hang.</summary>
    DisconnectBroker = 2,

    /// <summary>The node leaves the quorum, because it can neither send heartbeats nor resign as the active controller.</summary>
    DisconnectController = 4,
}

/// <summary>The thresholds that turn facts into a condition. Durations are in milliseconds. Immutable.</summary>
/// <param name="StallTimeoutMs">The value of <c>barnabas.healing.stall.timeout.ms</c>.</param>
/// <param name="SessionMs">The time within which the controller fences a dead broker, including one heartbeat interval.</param>
/// <param name="FetchWaitMs">The time for which a healthy follower's fetch can wait.</param>
internal readonly record struct HealingPolicy(long StallTimeoutMs, long SessionMs, long FetchWaitMs)
{
    /// <summary>A healthy disk may stall for this long.</summary>
    private const long ToleratedStallMs = 2_000;

    /// <summary>The silence after which a follower must have lost its link, because a dead one would be fenced.</summary>
    public long SilenceMs => SessionMs + FetchWaitMs;

    public NodeCondition Classify(NodeFacts facts) =>
        facts.StalledMs >= StallTimeoutMs ? NodeCondition.Stalled
        : IsIsolated(facts) ? NodeCondition.Isolated
        : NodeCondition.Healthy;

    /// <summary>Chooses the actions. <paramref name="mayBeFenced"/> is called only during a stall.</summary>
    public ConnectionActions ChooseActions(NodeFacts facts, Func<bool> mayBeFenced)
    {
        var isStalled = Classify(facts) == NodeCondition.Stalled;
        var isReplaced = isStalled && facts.IsHangConfirmed;
        var leavesQuorum = isStalled && facts.ControlStalledMs >= ToleratedStallMs && mayBeFenced();
        var refuses = leavesQuorum
            ? Math.Max(facts.IoStalledMs, facts.DirectoryStalledMs) >= ToleratedStallMs
            : isReplaced && facts.IoStalledMs >= ToleratedStallMs;
        return (isReplaced || IsIsolated(facts) ? ConnectionActions.EvictClients : ConnectionActions.None)
            | (refuses ? ConnectionActions.DisconnectBroker : ConnectionActions.None)
            | (leavesQuorum ? ConnectionActions.DisconnectController : ConnectionActions.None);
    }

    private bool IsIsolated(NodeFacts facts) => !facts.HasSession && facts.AllSilentMs > FetchWaitMs + ToleratedStallMs;
}
