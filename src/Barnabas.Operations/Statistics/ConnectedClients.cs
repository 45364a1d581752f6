namespace Barnabas.Operations.Statistics;

/// <summary>The connections to all brokers. Without Describe on the cluster, a principal sees only its own. Immutable.</summary>
/// <param name="Connections">The busiest connections of each broker, at most 1,000 per broker.</param>
/// <param name="TotalCount">The number of visible connections, including those beyond the limit.</param>
/// <param name="Coverage">The brokers that responded.</param>
internal sealed record ConnectedClients(IReadOnlyList<ClientConnection> Connections, int TotalCount, Coverage Coverage);

/// <summary>One connection to a broker. Rates are per second, over the last 10 to 20 seconds. Immutable.</summary>
internal sealed record ClientConnection
{
    public required int NodeId { get; init; }

    /// <summary>The principal, such as <c>User:alice</c>.</summary>
    public required string Principal { get; init; }

    /// <summary>The client's IP address and port.</summary>
    public required string Address { get; init; }

    public required string Listener { get; init; }

    /// <summary>The security protocol, such as <c>SASL_SSL</c>.</summary>
    public required string SecurityProtocol { get; init; }

    /// <summary>The client ID of the first request, which the client chooses freely. It may be empty.</summary>
    public required string ClientId { get; init; }

    /// <summary>The name of the client library, or empty if the client did not send it.</summary>
    public required string SoftwareName { get; init; }

    public required string SoftwareVersion { get; init; }

    public required DateTimeOffset ConnectedAt { get; init; }

    public required double RequestRate { get; init; }

    public required double BytesInRate { get; init; }

    public required double BytesOutRate { get; init; }

    /// <summary>The total time for which quotas have throttled the connection.</summary>
    public required TimeSpan ThrottleTime { get; init; }
}
