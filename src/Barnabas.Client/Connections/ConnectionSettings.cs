using System.Net.Security;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client.Connections;

/// <summary>What every connection of a client goes by. Immutable.</summary>
internal sealed record ConnectionSettings
{
    public required BrokerAddress[] Bootstrap { get; init; }

    public required string ClientId { get; init; }

    /// <summary>From the look-up of the name to the end of the handshake.</summary>
    public int ConnectTimeoutMs { get; init; } = 10_000;

    /// <summary>How long an answer may take.</summary>
    public int RequestTimeoutMs { get; init; } = 30_000;

    /// <summary>
    /// When any broker may answer and the one that was asked is silent for so long, another one is asked as well.
    /// </summary>
    public int SilenceMsMax { get; init; } = 2000;

    /// <summary>After so long without a response, the client checks whether the broker still leads what was sent to it.</summary>
    public int OverdueMs { get; init; } = 1000;

    /// <summary>False to use the bootstrap servers only until the cluster has named its brokers.</summary>
    public bool AllowsRebootstrap { get; init; } = true;

    /// <summary>Below the four minutes after which some clouds forget a connection without a word.</summary>
    public int IdleMsMax { get; init; } = 180_000;

    /// <summary>Between two connections to one broker, growing to <see cref="MaxBackoffMs"/>.</summary>
    public int BackoffMs { get; init; } = 50;

    /// <summary>Between two attempts of one request, growing to <see cref="MaxBackoffMs"/>.</summary>
    public int RetryBackoffMs { get; init; } = 100;

    public int MaxBackoffMs { get; init; } = 1000;

    public int MaxMetadataAgeMs { get; init; } = 300_000;

    /// <inheritdoc cref="ClientOptions.HangUpsMax"/>
    public int HangUpsMax { get; init; } = int.MaxValue;

    public int AnswerBytesMax { get; init; } = 1 << 30;

    /// <summary>Null for plain text.</summary>
    public Func<string, SslClientAuthenticationOptions>? Tls { get; init; }

    /// <summary>Null for none.</summary>
    public ISaslMechanism? Sasl { get; init; }

    /// <summary>Told what an operator may want to know; any thread.</summary>
    public Action<string> OnWarning { get; init; } = _ => { };

    /// <summary>Told of events that are no warnings; any thread.</summary>
    public Action<string> Information { get; init; } = _ => { };

    /// <summary>Told of lost records that no exception can report; any thread.</summary>
    public Action<string> OnDataLoss { get; init; } = _ => { };
}
