using System.Net.Security;
using System.Security.Authentication;

namespace Barnabas.Client.Options;

/// <summary>The <c>ssl.*</c> keys of the Java client and of librdkafka. Stateless.</summary>
internal static class TlsKeys
{
    private const string NoJavaClasses = "this client uses the TLS implementation of .NET; remove the key",
        NoOpenSslModules = "this client loads no OpenSSL modules; supply a client certificate in Security.ConfigureTls";

    public static ClientKeyTable AddTo(ClientKeyTable table) =>
        table
            .AddSecurity("ssl.ca.location", (security, value) => security.CaFile = value.CaLocation())
            .AddSecurity("ssl.truststore.location", (security, value) => security.CaFile = value.Text)
            .AddSecurity("ssl.ca.pem ssl.truststore.certificates", (security, value) => security.Tls.CaPem = value.Text)
            .AddSecurity("ssl.truststore.password", (security, value) => security.TruststorePassword = value.Text)
            .AddSecurity("ssl.certificate.location ssl.keystore.location", (security, value) => security.CertificateFile = value.Text)
            .AddSecurity("ssl.certificate.pem ssl.keystore.certificate.chain", (security, value) =>
                security.Tls.CertificatePem = value.Text
            )
            .AddSecurity("ssl.key.location", (security, value) => security.KeyFile = value.Text)
            .AddSecurity("ssl.key.pem ssl.keystore.key", (security, value) => security.Tls.KeyPem = value.Text)
            .AddSecurity("ssl.key.password", (security, value) => security.KeyPassword = value.Text)
            .AddSecurity("ssl.keystore.password", (security, value) => security.KeystorePassword = value.Text)
            .AddSecurity("ssl.endpoint.identification.algorithm", (security, value) =>
                security.VerifyHostName = value.OneOf(("https", true), ("", false), ("none", false))
            )
            .AddSecurity("enable.ssl.certificate.verification", (security, value) => security.VerifyCertificate = value.Bool())
            .AddSecurity("ssl.truststore.type ssl.keystore.type", (_, value) => value.OneOf(("PEM", 0), ("PKCS12", 0), ("JKS", 0)))
            .AddSecurity("ssl.protocol", (security, value) =>
                security.Tls.AllowsTls13 = value.OneOf(
                    ("TLSv1.3", true),
                    ("TLS", true),
                    ("SSL", true),
                    ("Default", true),
                    ("TLSv1.2", false)
                )
            )
            .AddSecurity("ssl.enabled.protocols", (security, value) => security.Tls.EnabledProtocols = ParseProtocols(value))
            .AddSecurity("ssl.cipher.suites", (security, value) => security.Tls.CipherSuites = ParseCipherSuites(value))
            .Reject("ssl.provider", NoJavaClasses, "SunJSSE")
            .Reject("ssl.engine.factory.class", NoJavaClasses, "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory")
            .Reject(
                "ssl.keymanager.algorithm ssl.trustmanager.algorithm",
                NoJavaClasses,
                "SunX509",
                "NewSunX509",
                "PKIX",
                "SunPKIX",
                "X509",
                "X.509"
            )
            .Reject("security.providers", NoJavaClasses)
            .Reject("ssl.curves.list ssl.sigalgs.list", "restrict the algorithms in the operating system's TLS policy")
            .Reject("ssl.crl.location", "enable revocation checks in Security.ConfigureTls")
            .Reject("ssl.ca.certificate.stores", "export the certificates, and set ssl.ca.location", "Root")
            .Reject("ssl.providers", NoOpenSslModules, "default")
            .Reject("ssl.engine.location", NoOpenSslModules)
            .Reject("ssl.engine.id", NoOpenSslModules, "dynamic")
            .IgnoreWithWarning("ssl.secure.random.implementation")
            // Broker keys, which appear in files that were copied from server.properties.
            .IgnoreWithWarning(
                "ssl.client.auth ssl.principal.mapping.rules ssl.allow.dn.changes ssl.allow.san.changes security.inter.broker.protocol"
            );

    /// <summary>Ignores versions before TLS 1.2, as a current Java runtime does.</summary>
    private static SslProtocols ParseProtocols(ClientSetting value)
    {
        var protocols = value
            .List()
            .Aggregate(SslProtocols.None, (all, name) =>
                all
                | (value with { Text = name }).OneOf(
                    ("TLSv1.3", SslProtocols.Tls13),
                    ("TLSv1.2", SslProtocols.Tls12),
                    ("TLSv1.1", SslProtocols.None),
                    ("TLSv1", SslProtocols.None),
                    ("SSLv3", SslProtocols.None),
                    ("SSLv2Hello", SslProtocols.None)
                )
            );
        return protocols != SslProtocols.None || value.Text.Length == 0
            ? protocols
            : throw new ArgumentException($"{value.Key}: '{value.Text}' has only obsolete versions; add TLSv1.2 or TLSv1.3");
    }

    private static TlsCipherSuite[] ParseCipherSuites(ClientSetting value) =>
        [
            .. value
                .List()
                .Where(name => name != "TLS_EMPTY_RENEGOTIATION_INFO_SCSV")
                .Select(name =>
                    name.StartsWith("TLS_", StringComparison.Ordinal) && Enum.TryParse<TlsCipherSuite>(name, out var suite)
                        ? suite
                        : throw new ArgumentException(
                            $"{value.Key}: '{name}' is not the IANA name of a cipher suite, such as TLS_AES_256_GCM_SHA384"
                        )
                ),
        ];
}
