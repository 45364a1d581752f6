using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>A broker's SASL listeners: PLAIN over TLS, and SCRAM or OAUTHBEARER without TLS. Owned by the fixture.</summary>
internal sealed class SecureListeners : IDisposable
{
    public const string User = "me",
        Password = "se=cret";

    /// <summary>The session lifetime of an OAuth token, regardless of its own expiry.</summary>
    public const int SessionMs = 1000;

    private const string Modules = "org.apache.kafka.common.security.";

    private readonly TempFolder _folder = new();

    public SecureListeners() => CaFile = Certificates.WriteKeystoreAndCa(_folder.Path);

    public int TlsPort { get; } = Ports.Take();

    public int SaslPort { get; } = Ports.Take();

    /// <summary>The certificate of the CA that issued the broker's certificate.</summary>
    public string CaFile { get; }

    /// <summary>Returns the broker configuration for these listeners, a PLAINTEXT listener and a controller listener.</summary>
    public Dictionary<string, string> CreateBrokerConfig(int port, int controllerPort) =>
        new()
        {
            ["listeners"] =
                $"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controllerPort},"
                + $"TLS://127.0.0.1:{TlsPort},SASL://127.0.0.1:{SaslPort}",
            ["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SASL_SSL,SASL:SASL_PLAINTEXT",
            ["listener.name.tls.sasl.enabled.mechanisms"] = "PLAIN",
            ["listener.name.sasl.sasl.enabled.mechanisms"] = "SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
            ["listener.name.tls.plain.sasl.jaas.config"] = $"{Modules}plain.PlainLoginModule required user_{User}=\"{Password}\";",
            ["listener.name.sasl.scram-sha-256.sasl.jaas.config"] = $"{Modules}scram.ScramLoginModule required;",
            ["listener.name.sasl.scram-sha-512.sasl.jaas.config"] = $"{Modules}scram.ScramLoginModule required;",
            ["listener.name.sasl.oauthbearer.sasl.jaas.config"] =
                $"{Modules}oauthbearer.OAuthBearerLoginModule required " + $"unsecuredLoginStringClaim_sub=\"b\";",
            ["listener.name.sasl.oauthbearer.connections.max.reauth.ms"] = $"{SessionMs}",
            ["delegation.token.secret.key"] = "the secret of all nodes",
            ["ssl.keystore.location"] = _folder.At(Certificates.KeyStore),
            ["ssl.keystore.type"] = "PKCS12",
            ["ssl.keystore.password"] = Certificates.Password,
        };

    public void Dispose() => _folder.Dispose();
}
