namespace Barnabas.Broker.Config;

/// <summary>The limits of one listener. Immutable.</summary>
public sealed record ListenerLimits
{
    /// <summary><c>max.connections</c> with the listener's prefix.</summary>
    public int MaxConnections { get; init; } = int.MaxValue;

    /// <summary><c>max.connection.creation.rate</c> with the listener's prefix.</summary>
    public int MaxConnectionRate { get; init; } = int.MaxValue;
}

/// <summary>The limits of a network, with Kafka's configuration key where there is one. Immutable.</summary>
public sealed record NetworkLimits
{
    /// <summary><c>socket.request.max.bytes</c>: a larger frame is rejected before it is read.</summary>
    public int MaxRequestBytes { get; init; } = 100 * 1024 * 1024;

    /// <summary>
    /// <c>queued.max.request.bytes</c>: the request bytes that all connections may hold in memory. In Kafka, -1 means unlimited; here it
    /// means <see cref="DefaultMaxQueuedRequestBytes"/>, because memory is always bounded.
    /// </summary>
    public long MaxQueuedRequestBytes { get; init; } = -1;

    /// <summary>
    /// <c>queued.max.requests</c>: the maximum number of requests, across all connections, that have started but are not applied.
    /// </summary>
    public int MaxQueuedRequests { get; init; } = 500;

    /// <summary>
    /// The maximum number of requests of one connection whose responses are not sent yet. Further requests wait in the socket.
    /// </summary>
    public int MaxRequestsPerConnection { get; init; } = 128;

    /// <summary>The unsent response bytes, excluding file slices, at which a connection is no longer read.</summary>
    public int MaxReplyBytesPerConnection { get; init; } = 1024 * 1024;

    /// <summary><c>connections.max.idle.ms</c>; 0 or less disables the timeout.</summary>
    public long MaxIdleMs { get; init; } = 600_000;

    /// <summary><c>max.connections</c>: further connections wait in the listener's backlog.</summary>
    public int MaxConnections { get; init; } = int.MaxValue;

    /// <summary><c>max.connection.creation.rate</c>, per second: further connections wait in the listener's backlog.</summary>
    public int MaxConnectionRate { get; init; } = int.MaxValue;

    /// <summary>
    /// The burst that the connection rate allows, as the number of microseconds for which unused rate accumulates. Derived from
    /// <c>quota.window.num</c> and <c>quota.window.size.seconds</c>.
    /// </summary>
    public long MaxConnectionBurstUs { get; init; } = 10_000_000;

    /// <summary>Returns the limits of the listener with this name.</summary>
    public Func<string, ListenerLimits> GetListenerLimits { get; init; } = static _ => new ListenerLimits();

    /// <summary>
    /// The name of the inter-broker listener. If other listeners exist, it is exempt from the broker-wide connection limits, so that
    /// clients cannot lock out brokers.
    /// </summary>
    public string? InterBrokerListener { get; init; }

    /// <summary><c>max.connections.per.ip</c>: further connections are closed immediately.</summary>
    public int MaxConnectionsPerIp { get; init; } = int.MaxValue;

    /// <summary><c>max.connections.per.ip.overrides</c>, by address.</summary>
    public IReadOnlyDictionary<System.Net.IPAddress, int> MaxConnectionsPerIpOverrides { get; init; } =
        new Dictionary<System.Net.IPAddress, int>();

    /// <summary>The maximum number of incomplete TLS handshakes per loop. At the limit, the oldest is closed.</summary>
    public int MaxPendingHandshakes { get; init; } = 10_000;

    /// <summary>
    /// The maximum number of incomplete TLS handshakes per loop whose ClientHello has been processed. These use far more memory.
    /// </summary>
    public int MaxActiveHandshakes { get; init; } = 1000;

    /// <summary><c>socket.listen.backlog.size</c>.</summary>
    public int Backlog { get; init; } = 50;

    /// <summary>The value of <see cref="MaxQueuedRequestBytes"/> when it is not set.</summary>
    public const long DefaultMaxQueuedRequestBytes = 512L * 1024 * 1024;

    /// <summary>
    /// The maximum number of frames that one connection starts per turn, so that a busy connection does not delay the others.
    /// </summary>
    public const int MaxFramesPerTurn = 64;

    /// <summary>The bytes that one connection may send per turn, so that a busy connection does not delay the others.</summary>
    public const int MaxSentBytesPerTurn = 1024 * 1024;

    /// <summary>How long a client may pause in the middle of a request while the memory for requests is scarce.</summary>
    public const long MaxRequestPauseUs = 10_000_000;

    /// <summary>The maximum number of request objects that one loop keeps for reuse.</summary>
    public const int MaxPooledRequests = 512;
}
