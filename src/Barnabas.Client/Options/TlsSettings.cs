using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Client.Options;

/// <summary>Makes the TLS settings of each connection. Files are read once, when the client is made. Stateless.</summary>
internal static class TlsSettings
{
    private const string Rsa = "1.2.840.113549.1.1.1";

    /// <summary>What a connection to a host goes by.</summary>
    public static Func<string, SslClientAuthenticationOptions> From(ClientSecurity security)
    {
        var authorities = security.AuthorityFile is { } file ? Load(file, security.AuthorityPassword, wantsKey: false).Certificates.ToArray() : null;
        var own = security.CertificateFile is { } certificate ? LoadOwn(certificate, security) : null;
        var (checksHost, checksAll, configure) = (security.ChecksHostName, security.ChecksCertificate, security.ConfigureTls);
        return host =>
        {
            var options = new SslClientAuthenticationOptions { TargetHost = host };
            if (authorities is not null)
            {
                options.CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
                };
                options.CertificateChainPolicy.CustomTrustStore.AddRange(authorities);
            }

            if (own is not null)
            {
                options.ClientCertificateContext = own;
            }

            if (!checksAll || !checksHost)
            {
                var passed = checksAll ? SslPolicyErrors.RemoteCertificateNameMismatch : ~SslPolicyErrors.None;
                options.RemoteCertificateValidationCallback = (_, _, _, errors) => (errors & ~passed) == SslPolicyErrors.None;
            }

            configure?.Invoke(options);
            return options;
        };
    }

    private static SslStreamCertificateContext LoadOwn(string file, ClientSecurity security)
    {
        var store = Load(file, security.KeyPassword, security.KeyFile);
        return store.Key is { } key
            ? SslStreamCertificateContext.Create(WithKey(store.Certificates[0], key), [.. store.Chain.Skip(1)], offline: true)
            : throw new ArgumentException($"{file} has no private key, which brokers want to see proved; name its file too");
    }

    private static CertificateStore Load(string file, string? password, string? keyFile = null, bool wantsKey = true)
    {
        byte[] bytes = keyFile is null ? File.ReadAllBytes(file) : [.. File.ReadAllBytes(file), (byte)'\n', .. File.ReadAllBytes(keyFile)];
        try
        {
            return CertificateStore.Read(bytes, password, wantsKey: wantsKey);
        }
        catch (CertificateStoreException fault)
        {
            throw new ArgumentException($"{file} {fault.Message}", fault);
        }
    }

    private static X509Certificate2 WithKey(X509Certificate2 certificate, byte[] key)
    {
        var own = certificate.GetKeyAlgorithm() == Rsa ? WithRsaKey(certificate, key) : WithEcKey(certificate, key);

        // Windows takes only keys that it keeps itself.
        return OperatingSystem.IsWindows() ? X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null) : own;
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
