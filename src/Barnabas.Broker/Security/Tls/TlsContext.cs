using System.Runtime.InteropServices;
using System.Security.Cryptography.X509Certificates;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// An OpenSSL context for one listener or for outgoing connections: the key, certificates, trusted CAs and TLS versions. Immutable and
/// thread-safe; sessions keep the context that they started with.
/// </summary>
internal sealed unsafe class TlsContext : SafeHandle
{
    /// <summary>The size of the read buffer, which holds several TLS records. OpenSSL releases the buffer once they are consumed.</summary>
    private const int ReadBufferBytes = 64 * 1024;

    private const string Suites13 = "TLS_AES_256_GCM_SHA384 TLS_AES_128_GCM_SHA256 TLS_CHACHA20_POLY1305_SHA256 TLS_AES_128_CCM_SHA256";

    private TlsContext(nint context)
        : base(0, ownsHandle: true) => SetHandle(context);

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    /// <summary>Whether the peer's host name is verified.</summary>
    public bool VerifiesHostName { get; private init; }

    private (byte[] Certificate, TrustedAuthority Authority)[] Trusted { get; init; } = [];

    /// <summary>Returns the truststore entry for a certificate, or null.</summary>
    public TrustedAuthority? FindAuthority(byte[] certificate) =>
        Array.Find(Trusted, trusted => trusted.Certificate.AsSpan().SequenceEqual(certificate)).Authority;

    /// <summary>Creates a context for incoming connections.</summary>
    /// <exception cref="CertificateStoreException">The key and certificate do not match, or OpenSSL rejects a setting.</exception>
    public static TlsContext ForServer(TlsSettings settings, CertificateStore keystore, CertificateStore? trusted)
    {
        var context = Create(settings, keystore, trusted);
        var handle = context.handle;
        var requestsCertificate = settings.ClientCertificate != ClientAuthMode.None;
        OpenSsl.SetOptions(handle, OpenSsl.OptionServerPreference | (requestsCertificate ? OpenSsl.OptionNoTicket : 0));
        if (requestsCertificate)
        {
            // Disable session tickets, because a resumed session would skip verification even if the client's CA has been removed.
            OpenSsl.SetTickets(handle, 0);
            OpenSsl.SetVerify(
                handle,
                OpenSsl.VerifyPeer | (settings.ClientCertificate == ClientAuthMode.Required ? OpenSsl.VerifyNeedsCertificate : 0),
                0
            );
            foreach (var authority in trusted!.Certificates)
            {
                // Clients with several certificates select one by these CA names.
                context.WithNativeCertificate(authority, certificate => OpenSsl.AddClientCa(handle, certificate));
            }
        }

        return context;
    }

    /// <summary>Creates a context for outgoing connections.</summary>
    /// <inheritdoc cref="ForServer"/>
    public static TlsContext ForClient(TlsSettings settings, CertificateStore? keystore, CertificateStore? trusted)
    {
        var context = Create(settings, keystore, trusted);
        if (trusted is null)
        {
            OpenSsl.SetDefaultVerifyPaths(context.handle);
        }

        OpenSsl.SetVerify(context.handle, OpenSsl.VerifyPeer, 0);
        return context;
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        OpenSsl.FreeContext(handle);
        return true;
    }

    private static TlsContext Create(TlsSettings settings, CertificateStore? keystore, CertificateStore? trusted)
    {
        Base.Check.That(OpenSsl.LoadError is null);
        OpenSsl.ClearErrors();
        var context = new TlsContext(OpenSsl.NewContext(OpenSsl.TlsMethod()))
        {
            VerifiesHostName = settings.VerifiesHostName,
            Trusted =
            [
                .. (trusted?.Certificates ?? []).Select(certificate =>
                    (certificate.RawData, TrustedAuthority.FromCertificate(certificate))
                ),
            ],
        };
        var handle = context.handle;
        OpenSsl.SetOptions(handle, OpenSsl.OptionNoCompression | OpenSsl.OptionNoRenegotiation);
        OpenSsl.Control(
            handle,
            OpenSsl.ControlMode,
            OpenSsl.ModePartialWrite | OpenSsl.ModeMovingBuffer | OpenSsl.ModeReleaseBuffers | OpenSsl.ModeChainAsGiven,
            0
        );
        OpenSsl.Control(handle, OpenSsl.ControlSessionCache, 0, 0);
        OpenSsl.Control(handle, OpenSsl.ControlReadAhead, 1, 0);
        OpenSsl.SetReadBuffer(handle, ReadBufferBytes);
        SetVersions(handle, ConfigRules.Items(settings.Protocols), ConfigRules.Items(settings.Ciphers));
        if (keystore is not null)
        {
            context.UseKeystore(keystore);
        }

        foreach (var authority in trusted?.Certificates ?? [])
        {
            context.WithNativeCertificate(authority, certificate => OpenSsl.AddTrusted(OpenSsl.GetCertStore(handle), certificate));
        }

        OpenSsl.SetTrustFlags(OpenSsl.GetCertStore(handle), OpenSsl.VerifyPartialChain);
        return context;
    }

    private static void SetVersions(nint context, string[] versions, string[] ciphers)
    {
        // As in Kafka, an empty list selects the default versions.
        var numbers = (versions.Length > 0 ? versions : ["TLSv1.2", "TLSv1.3"])
            .Select(version =>
                version switch
                {
                    "TLSv1" => OpenSsl.Tls10,
                    "TLSv1.1" => OpenSsl.Tls11,
                    "TLSv1.2" => OpenSsl.Tls12,
                    "TLSv1.3" => OpenSsl.Tls13,
                    _ => throw new CertificateStoreException(
                        $"ssl.enabled.protocols contains the unknown version {version}; use TLSv1.2,TLSv1.3"
                    ),
                }
            )
            .ToList();
        var minVersion = numbers.Min();
        var maxVersion = numbers.Max();
        if (ciphers.Length > 0)
        {
            var tls13Suites = ciphers.Where(Suites13.Split(' ').Contains).ToList();
            var tls12Suites = ciphers.Except(tls13Suites).Select(OpenSslName).ToList();
            minVersion = tls12Suites.Count == 0 ? Math.Max(minVersion, OpenSsl.Tls13) : minVersion;
            maxVersion = tls13Suites.Count == 0 ? Math.Min(maxVersion, OpenSsl.Tls12) : maxVersion;
            Check(
                (tls13Suites.Count == 0 || OpenSsl.SetCiphers13(context, string.Join(':', tls13Suites)) == 1)
                    && (tls12Suites.Count == 0 || OpenSsl.SetCiphers(context, string.Join(':', tls12Suites)) == 1),
                "ssl.cipher.suites contains no usable cipher suite"
            );
        }

        OpenSsl.Control(context, OpenSsl.ControlMinVersion, minVersion, 0);
        OpenSsl.Control(context, OpenSsl.ControlMaxVersion, maxVersion, 0);
        Check(minVersion <= maxVersion, "ssl.cipher.suites contains no cipher suite for the versions in ssl.enabled.protocols");
    }

    private static string OpenSslName(string cipher) =>
        Marshal.PtrToStringUTF8(OpenSsl.GetCipherName(cipher)) is { } name && name != "(NONE)"
            ? name
            : throw new CertificateStoreException($"ssl.cipher.suites contains {cipher}, which the installed OpenSSL does not support");

    private static void Check(bool condition, string problem)
    {
        if (!condition)
        {
            throw new CertificateStoreException($"{problem}: {OpenSsl.TakeError()}");
        }
    }

    private void UseKeystore(CertificateStore keystore)
    {
        var chain = keystore.Chain;
        WithNativeCertificate(chain[0], certificate => OpenSsl.UseCertificate(handle, certificate));
        foreach (var next in chain.Skip(1))
        {
            WithNativeCertificate(next, certificate => (int)OpenSsl.Control(handle, OpenSsl.ControlChain, 1, certificate));
        }

        fixed (byte* first = keystore.Key)
        {
            var at = first;
            var key = OpenSsl.ReadKey(0, &at, keystore.Key!.Length);
            Check(key != 0, "OpenSSL cannot read the private key");

            // OpenSSL keeps one certificate per algorithm, so it accepts any key whose algorithm differs from the certificate's.
            var isUsed = OpenSsl.UseKey(handle, key) == 1 && OpenSsl.CheckKey(handle) == 1;
            OpenSsl.FreeKey(key);
            Check(isUsed, "the private key does not match the first certificate");
        }
    }

    private void WithNativeCertificate(X509Certificate2 certificate, Func<nint, int> use)
    {
        var bytes = certificate.RawData;
        fixed (byte* first = bytes)
        {
            var at = first;
            var read = OpenSsl.ReadCertificate(0, &at, bytes.Length);
            Check(read != 0, $"OpenSSL cannot read the certificate of {certificate.Subject}");
            var isUsed = use(read) == 1;
            OpenSsl.FreeCertificate(read);
            Check(isUsed, $"OpenSSL rejects the certificate of {certificate.Subject}");
        }
    }
}
