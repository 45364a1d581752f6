using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Client.Options;

/// <summary>Creates the TLS options of each connection from the current contents of the files. Stateless.</summary>
internal static class TlsSettings
{
    private const string Rsa = "1.2.840.113549.1.1.1";

    /// <summary>Returns a function that creates the options for a host name.</summary>
    public static Func<string, SslClientAuthenticationOptions> From(ClientSecurity security, Action<string>? warn = null)
    {
        var files = Watch(security, getOptions => getOptions, warn);
        return host => files.Get()(host);
    }

    /// <summary>Returns a value that depends on the options, and is created again when a file changes.</summary>
    public static ReloadedFiles<T> Watch<T>(
        ClientSecurity security,
        Func<Func<string, SslClientAuthenticationOptions>, T> create,
        Action<string>? warn = null
    )
        where T : class
    {
        var ca = FindSource(security.CaFile, security.Tls.CaPem, "ssl.truststore.certificates");
        var chain = FindSource(security.CertificateFile, security.Tls.CertificatePem, "ssl.keystore.certificate.chain");
        if (chain is null && !string.IsNullOrEmpty(security.Tls.KeyPem))
        {
            throw new ArgumentException("ssl.keystore.key is set without its certificate; set ssl.keystore.certificate.chain too");
        }

        var key = chain is null ? null : FindSource(security.KeyFile, security.Tls.KeyPem, "ssl.keystore.key");
        var (caPassword, storePassword, keyPassword) = (security.TruststorePassword, security.KeystorePassword, security.KeyPassword);
        var createOptions = Prepare(security);
        return new([ca?.File, chain?.File, key?.File], Load, warn);

        T Load(byte[][] files)
        {
            var trusted = ca?.Parse(files[0], bytes => CertificateStore.Read(bytes, caPassword, includeKey: false));
            var store = chain?.Parse(files[1], bytes => CertificateStore.Read(bytes, storePassword ?? keyPassword, keyPassword));
            if (store is { Key: null })
            {
                store = key?.Parse(files[2], bytes => store.WithKey(bytes, keyPassword ?? storePassword))
                    ?? throw new ArgumentException(
                        $"{chain!.Name} has no private key, which a client certificate requires; also set ssl.key.location"
                    );
            }

            var anchors = trusted is null ? null : new TrustAnchors(trusted.Certificates);
            var certificate = store is null ? null : CreateContext(store, chain!.Name);
            return create(host => createOptions(host, anchors, certificate));
        }
    }

    /// <summary>Returns a function for the context of a store that may be replaced.</summary>
    public static Func<SslStreamCertificateContext> Follow(Func<CertificateStore> getStore)
    {
        var contexts = new ConditionalWeakTable<CertificateStore, SslStreamCertificateContext>();
        return () => contexts.GetValue(getStore(), store => CreateContext(store, "the keystore"));
    }

    /// <summary>Returns the certificate, the key and the chain of a store that has a key. The name is for errors.</summary>
    public static SslStreamCertificateContext CreateContext(CertificateStore store, string name)
    {
        try
        {
            return SslStreamCertificateContext.Create(WithKey(store.Certificates[0], store.Key!), [.. store.Chain.Skip(1)], offline: true);
        }
        catch (Exception error) when (error is ArgumentException or CryptographicException)
        {
            throw new ArgumentException($"the private key cannot be used with the first certificate of {name}: {error.Message}", error);
        }
    }

    // The settings are copied, because the caller may change them after it has created its client.
    private static Func<string, TrustAnchors?, SslStreamCertificateContext?, SslClientAuthenticationOptions> Prepare(
        ClientSecurity security
    )
    {
        var protocols = security.Tls.Protocols;
        var ciphers = CreateCipherPolicy(security.Tls.CipherSuites);
        var configure = security.ConfigureTls;
        var tolerated =
            !security.VerifyCertificate ? ~SslPolicyErrors.None
            : security.VerifyHostName ? SslPolicyErrors.None
            : SslPolicyErrors.RemoteCertificateNameMismatch;
        return (host, anchors, clientCertificate) =>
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

    private static CipherSuitesPolicy? CreateCipherPolicy(TlsCipherSuite[] suites) =>
        suites.Length == 0 ? null
        : !OperatingSystem.IsWindows() ? new CipherSuitesPolicy(suites)
        : throw new ArgumentException(
            "ssl.cipher.suites is not supported on Windows, where the system chooses the cipher suites; remove the key"
        );

    private static Source? FindSource(string? file, string? pem, string pemKey) =>
        (file, pem) switch
        {
            (not null, { Length: > 0 }) => throw new ArgumentException($"{pemKey} and the file {file} are both set; remove one of them"),
            (not null, _) => new(file, file, null),
            (_, { Length: > 0 }) => new(pemKey, null, Encoding.UTF8.GetBytes(pem)),
            _ => null,
        };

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

    /// <summary>A file or an inline PEM setting, with a name for errors. Immutable.</summary>
    private sealed record Source(string Name, string? File, byte[]? Inline)
    {
        public CertificateStore Parse(byte[] fileBytes, Func<byte[], CertificateStore> parse)
        {
            try
            {
                return parse(Inline ?? fileBytes);
            }
            catch (CertificateStoreException error)
            {
                throw new ArgumentException($"{Name} {error.Message}", error);
            }
        }
    }
}
