using System.Net.Security;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client.Connections;

/// <summary>The settings that all connections of a client share. Immutable.</summary>
internal sealed record ConnectionSettings
{
    public const int DefaultHedgeDelayMs = 2000,
        DefaultMinPartitionOutageMs = 10_000;

    public required BrokerAddress[] Bootstrap { get; init; }

    public required string ClientId { get; init; }

    /// <summary>The time limit from the DNS lookup to the end of the handshake.</summary>
    public int ConnectTimeoutMs { get; init; } = 10_000;

    public int RequestTimeoutMs { get; init; } = 30_000;

    /// <summary>
    /// The time without a response after which a read-only request that any broker can serve is also sent to another broker (hedging).
    /// </summary>
    public int HedgeDelayMs { get; init; } = DefaultHedgeDelayMs;

    /// <summary>
    /// The time without a response after which the client refreshes the metadata, in case the broker was replaced as leader or left the
    /// cluster.
    /// </summary>
    public int OverdueMs { get; init; } = 1000;

    /// <summary>The time after which a consumer reports a partition that it cannot fetch. It is longer than a leader's failover.</summary>
    public int MinPartitionOutageMs { get; init; } = DefaultMinPartitionOutageMs;

    /// <summary>Whether the client may return to the bootstrap servers after it has discovered the brokers.</summary>
    public bool AllowsRebootstrap { get; init; } = true;

    /// <summary>
    /// The idle time after which a connection is closed. The default is below the four minutes after which some cloud load balancers
    /// silently drop a connection.
    /// </summary>
    public int MaxIdleMs { get; init; } = 180_000;

    /// <summary>The initial reconnect delay, which grows to <see cref="MaxBackoffMs"/>.</summary>
    public int ReconnectBackoffMs { get; init; } = 50;

    /// <summary>The initial retry delay, which grows to <see cref="MaxBackoffMs"/>.</summary>
    public int RetryBackoffMs { get; init; } = 100;

    public int MaxBackoffMs { get; init; } = 1000;

    public int MaxMetadataAgeMs { get; init; } = 300_000;

    /// <inheritdoc cref="ClientOptions.MaxHandshakeDisconnects"/>
    public int MaxHandshakeDisconnects { get; init; } = int.MaxValue;

    public int MaxResponseBytes { get; init; } = 1 << 30;

    /// <summary>Creates the TLS options for a host name; null for plaintext.</summary>
    public Func<string, SslClientAuthenticationOptions>? Tls { get; init; }

    /// <summary>The SASL mechanism, or null.</summary>
    public ISaslMechanism? Sasl { get; init; }

    /// <summary>Receives warnings, on any thread.</summary>
    public Action<string> OnWarning { get; init; } = _ => { };

    /// <summary>Receives informational events, on any thread.</summary>
    public Action<string> OnInformation { get; init; } = _ => { };

    /// <summary>Receives reports of lost records when no exception can be thrown, as during disposal. Called on any thread.</summary>
    public Action<string> OnDataLoss { get; init; } = _ => { };
}
