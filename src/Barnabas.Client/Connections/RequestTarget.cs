namespace Barnabas.Client.Connections;

/// <summary>The key type of a FindCoordinator request.</summary>
internal enum CoordinatorKind : sbyte
{
    Group = 0,
    Transaction = 1,
}

/// <summary>Selects the broker that receives a request. Immutable.</summary>
internal abstract record RequestTarget
{
    /// <summary>Any broker, with hedging: for requests that change nothing.</summary>
    public static RequestTarget Any { get; } = new AnyBroker();

    /// <summary>Any broker, without hedging: for requests that change state.</summary>
    public static RequestTarget AnyWithoutHedging { get; } = new UnhedgedBroker();

    /// <summary>Any broker. While no broker responds, the request is also sent to further ones.</summary>
    /// <param name="HedgeDelayMs">The time between two attempts, or null for the client's setting.</param>
    /// <param name="HedgeUse">The connections for the further attempts.</param>
    public sealed record AnyBroker(int? HedgeDelayMs = null, ConnectionUse HedgeUse = ConnectionUse.Shared) : RequestTarget;

    /// <summary>Any broker. Another broker is tried only after a failure.</summary>
    public sealed record UnhedgedBroker : RequestTarget;

    /// <summary>The broker with this node ID.</summary>
    public sealed record Node(int Id) : RequestTarget;

    /// <summary>The current leader of a partition.</summary>
    public sealed record Leader(string Topic, int Partition) : RequestTarget;

    /// <summary>The current coordinator of a group or transactional ID.</summary>
    public sealed record Coordinator(CoordinatorKind Kind, string Key) : RequestTarget;
}
