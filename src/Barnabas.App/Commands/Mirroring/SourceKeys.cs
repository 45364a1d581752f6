using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.App.ClientConfig;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Protocol.Certificates;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>
/// Translates a client's properties file into the connection keys of a mirror. Certificates and keys become values, because the brokers do
/// not have this host's files. A file with <c>config.providers</c> is stored as written, so that the brokers resolve its secrets.
/// Stateless.
/// </summary>
internal static class SourceKeys
{
    private const string Modules = "org.apache.kafka.common.security.",
        TokenKey = "sasl.oauthbearer.token.endpoint.url";

    /// <summary>The length limit of a configuration value.</summary>
    private const int MaxValueLength = short.MaxValue;

    /// <summary>Returns the address and every connection key. A key that is not set has the value null.</summary>
    /// <param name="settings">The address and the file.</param>
    /// <param name="security">The settings that result from the file, which a client has accepted.</param>
    /// <exception cref="ArgumentException">The brokers cannot honor a setting.</exception>
    public static Dictionary<string, string?> Create(ClientSettings settings, ClientSecurity security)
    {
        var keys = MirrorKeys.ConnectionKeys.ToDictionary(key => key, string? (_) => null);
        keys[MirrorKeys.BootstrapServers] = settings.Brokers;
        if (security is { UseTls: true, VerifyCertificate: false })
        {
            throw new ArgumentException(
                "a mirror always verifies the source's certificate; remove enable.ssl.certificate.verification, "
                    + "and set ssl.truststore.location"
            );
        }

        if (settings.UnresolvedEntries is { } entries)
        {
            AddAsWritten(keys, entries);
        }
        else
        {
            AddSasl(keys, security, settings);
            AddTls(keys, security);
        }

        keys["security.protocol"] = (security.Sasl == SaslMechanism.None ? "" : "SASL_") + (security.UseTls ? "SSL" : "PLAINTEXT");
        return keys.FirstOrDefault(pair => pair.Value?.Length > MaxValueLength).Key is { } key
            ? throw new ArgumentException($"{key} would exceed {MaxValueLength} characters; use a file with only the source's certificates")
            : keys;
    }

    private static void AddAsWritten(Dictionary<string, string?> keys, IEnumerable<PropertyEntry> entries)
    {
        foreach (
            var entry in entries.Where(entry =>
                entry.Key.Contains("ssl.", StringComparison.Ordinal) || entry.Key.StartsWith("sasl.", StringComparison.Ordinal)
            )
        )
        {
            keys[entry.Key] = keys.ContainsKey(entry.Key)
                ? entry.Value
                : throw new ArgumentException(
                    $"line {entry.Line}: a mirror has no key {entry.Key}. With config.providers, use the Java client's keys, such as "
                        + "sasl.jaas.config and ssl.truststore.location"
                );
        }
    }

    private static void AddSasl(Dictionary<string, string?> keys, ClientSecurity security, ClientSettings settings)
    {
        var credentials =
            $"required username={Quote(security.Username)} password={Quote(security.Password)}"
            + (security.IsDelegationToken ? " tokenauth=\"true\";" : ";");
        (keys["sasl.mechanism"], keys["sasl.jaas.config"], keys[TokenKey]) = security.Sasl switch
        {
            SaslMechanism.Plain => ("PLAIN", $"{Modules}plain.PlainLoginModule {credentials}", null),
            SaslMechanism.ScramSha256 => ("SCRAM-SHA-256", $"{Modules}scram.ScramLoginModule {credentials}", null),
            SaslMechanism.ScramSha512 => ("SCRAM-SHA-512", $"{Modules}scram.ScramLoginModule {credentials}", null),
            SaslMechanism.OAuthBearer => ("OAUTHBEARER", $"{Modules}oauthbearer.OAuthBearerLoginModule required;", settings.Find(TokenKey)),
            _ => default((string?, string?, string?)),
        };

        static string Quote(string text) =>
            $"\"{text.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n").Replace("\r", "\\r")}\"";
    }

    private static void AddTls(Dictionary<string, string?> keys, ClientSecurity security)
    {
        if (!security.UseTls)
        {
            return;
        }

        if (Read(security.CaFile, security.Tls.CaPem) is [_, ..] trusted)
        {
            keys["ssl.truststore.type"] = "PEM";
            keys["ssl.truststore.certificates"] = Export(
                CertificateStore.Read(trusted, security.TruststorePassword, includeKey: false).Certificates
            );
        }

        if (Read(security.CertificateFile, security.Tls.CertificatePem) is [_, ..] certificate)
        {
            var store = CertificateStore.Read(certificate, security.KeystorePassword ?? security.KeyPassword, security.KeyPassword);
            if (store.Key is null)
            {
                store = store.WithKey(Read(security.KeyFile, security.Tls.KeyPem), security.KeyPassword ?? security.KeystorePassword);
            }

            keys["ssl.keystore.type"] = "PEM";
            keys["ssl.keystore.certificate.chain"] = Export(store.Chain);
            keys["ssl.keystore.key"] = PemEncoding.WriteString("PRIVATE KEY", store.Key);
        }

        keys["ssl.endpoint.identification.algorithm"] = security.VerifyHostName ? null : "";
        keys["ssl.cipher.suites"] = security.Tls.CipherSuites.Length == 0 ? null : string.Join(',', security.Tls.CipherSuites);
        keys["ssl.enabled.protocols"] = security.Tls.Protocols switch
        {
            SslProtocols.Tls12 => "TLSv1.2",
            SslProtocols.Tls13 => "TLSv1.3",
            _ => null,
        };

        static byte[] Read(string? file, string? pem) => file is null ? Encoding.UTF8.GetBytes(pem ?? "") : File.ReadAllBytes(file);

        static string Export(IEnumerable<X509Certificate2> certificates) =>
            string.Join('\n', certificates.Select(certificate => certificate.ExportCertificatePem()));
    }
}
