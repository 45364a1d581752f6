using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Client.Options;

/// <summary>Creates the TLS options of each connection. Files are read once, when the client is created. Stateless.</summary>
internal static class TlsSettings
{
    private const string Rsa = "1.2.840.113549.1.1.1";

    /// <summary>Returns a function that creates the options for a host name.</summary>
    public static Func<string, SslClientAuthenticationOptions> From(ClientSecurity security)
    {
        var anchors = LoadAnchors(security);
        var clientCertificate = LoadClientCertificate(security);
        var protocols = security.Tls.Protocols;
        var ciphers = CreateCipherPolicy(security.Tls.CipherSuites);
        var configure = security.ConfigureTls;
        var tolerated =
            !security.VerifyCertificate ? ~SslPolicyErrors.None
            : security.VerifyHostName ? SslPolicyErrors.None
            : SslPolicyErrors.RemoteCertificateNameMismatch;
        return host =>
        {
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = host,
                EnabledSslProtocols = protocols,
                CertificateChainPolicy = anchors?.CreatePolicy(),
                ClientCertificateContext = clientCertificate,
                CipherSuitesPolicy = ciphers,
            };
            if (anchors is not null || tolerated != SslPolicyErrors.None)
            {
                options.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                    ((anchors?.Validate(chain, errors) ?? errors) & ~tolerated) == SslPolicyErrors.None;
            }

            configure?.Invoke(options);
            return options;
        };
    }

    /// <summary>Returns the certificate, the key and the chain of a store that has a key.</summary>
    public static SslStreamCertificateContext CreateContext(CertificateStore store) =>
        SslStreamCertificateContext.Create(WithKey(store.Certificates[0], store.Key!), [.. store.Chain.Skip(1)], offline: true);

    private static CipherSuitesPolicy? CreateCipherPolicy(TlsCipherSuite[] suites) =>
        suites.Length == 0 ? null
        : !OperatingSystem.IsWindows() ? new CipherSuitesPolicy(suites)
        : throw new ArgumentException(
            "ssl.cipher.suites is not supported on Windows, where the system chooses the cipher suites; remove the key"
        );

    private static TrustAnchors? LoadAnchors(ClientSecurity security) =>
        ReadSource(security.CaFile, security.Tls.CaPem, "ssl.truststore.certificates") is var (name, bytes)
            ? new TrustAnchors(Load(name, bytes, security.TruststorePassword, keyPassword: null, requireKey: false).Certificates)
            : null;

    private static SslStreamCertificateContext? LoadClientCertificate(ClientSecurity security)
    {
        if (ReadSource(security.CertificateFile, security.Tls.CertificatePem, "ssl.keystore.certificate.chain") is not var (name, bytes))
        {
            return string.IsNullOrEmpty(security.Tls.KeyPem)
                ? null
                : throw new ArgumentException("ssl.keystore.key is set without its certificate; set ssl.keystore.certificate.chain too");
        }

        if (ReadSource(security.KeyFile, security.Tls.KeyPem, "ssl.keystore.key") is var (_, keyBytes))
        {
            bytes = [.. bytes, (byte)'\n', .. keyBytes];
        }

        var store = Load(name, bytes, security.KeystorePassword ?? security.KeyPassword, security.KeyPassword, requireKey: true);
        return store.Key is not null
            ? CreateContext(store)
            : throw new ArgumentException($"{name} has no private key, which a client certificate requires; also set ssl.key.location");
    }

    /// <summary>Returns the bytes of a file or of an inline PEM setting, with a name for errors, or null if neither is set.</summary>
    private static (string Name, byte[] Bytes)? ReadSource(string? file, string? pem, string pemKey) =>
        (file, pem) switch
        {
            (not null, { Length: > 0 }) => throw new ArgumentException($"{pemKey} and the file {file} are both set; remove one of them"),
            (not null, _) => (file, File.ReadAllBytes(file)),
            (_, { Length: > 0 }) => (pemKey, Encoding.UTF8.GetBytes(pem)),
            _ => null,
        };

    private static CertificateStore Load(string name, byte[] bytes, string? password, string? keyPassword, bool requireKey)
    {
        try
        {
            return CertificateStore.Read(bytes, password, keyPassword, requireKey);
        }
        catch (CertificateStoreException error)
        {
            throw new ArgumentException($"{name} {error.Message}", error);
        }
    }

    private static X509Certificate2 WithKey(X509Certificate2 certificate, byte[] key)
    {
        var clientCertificate = certificate.GetKeyAlgorithm() == Rsa ? WithRsaKey(certificate, key) : WithEcKey(certificate, key);

        // TLS on Windows cannot use ephemeral keys.
        return OperatingSystem.IsWindows()
            ? X509CertificateLoader.LoadPkcs12(clientCertificate.Export(X509ContentType.Pkcs12), null)
            : clientCertificate;
    }

    private static X509Certificate2 WithRsaKey(X509Certificate2 certificate, byte[] key)
    {
        using var rsa = RSA.Create();
        rsa.ImportPkcs8PrivateKey(key, out _);
        return certificate.CopyWithPrivateKey(rsa);
    }

    private static X509Certificate2 WithEcKey(X509Certificate2 certificate, byte[] key)
    {
        using var ec = ECDsa.Create();
        ec.ImportPkcs8PrivateKey(key, out _);
        return certificate.CopyWithPrivateKey(ec);
    }
}
