using Barnabas.Connect.Capture.Config;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>The settings of a <see cref="MySqlSession"/>. It is not a record, whose text would include the password. Immutable.</summary>
internal sealed class MySqlSessionOptions
{
    public required string Host { get; init; }

    public required int Port { get; init; }

    public required string User { get; init; }

    public string Password { get; init; } = "";

    public SourceTls Tls { get; init; } = SourceTls.VerifyFull;

    /// <summary>The file of trusted CA certificates, or null for those of the operating system.</summary>
    public string? CaFile { get; init; }

    /// <summary>Whether the server's RSA key may be fetched without TLS from an address other than loopback.</summary>
    public bool AllowPublicKeyRetrieval { get; init; }

    /// <summary>The limit for the TCP connection, and for each step of the TLS handshake and the authentication.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The initial value of <see cref="MySqlSession.ReadTimeout"/>.</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The host and port, for messages.</summary>
    public string Address => Host.Contains(':') ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}
