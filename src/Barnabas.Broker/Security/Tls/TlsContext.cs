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
    /// <summary>Large enough to receive several records with one read. The buffer is released once they are consumed.</summary>
    private const int ReadBufferBytes = 64 * 1024;

    private const string Suites13 = "TLS_AES_256_GCM_SHA384 TLS_AES_128_GCM_SHA256 TLS_CHACHA20_POLY1305_SHA256 TLS_AES_128_CCM_SHA256";

    private TlsContext(nint context)
        : base(0, ownsHandle: true) => SetHandle(context);

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    /// <summary>Whether the peer's host name is verified.</summary>
    public bool ChecksHost { get; private init; }

    private (byte[] Certificate, TrustedAuthority Authority)[] Trusted { get; init; } = [];

    /// <summary>Returns the truststore entry for a certificate, or null.</summary>
    public TrustedAuthority? AuthorityOf(byte[] certificate) =>
        Array.Find(Trusted, trusted => trusted.Certificate.AsSpan().SequenceEqual(certificate)).Authority;

    /// <summary>Creates a context for incoming connections.</summary>
    /// <exception cref="CertificateStoreException">The key and certificate do not match, or OpenSSL rejects a setting.</exception>
    public static TlsContext ForServer(TlsSettings settings, CertificateStore own, CertificateStore? trusted)
    {
        var context = New(settings, own, trusted);
        var handle = context.handle;
        var asks = settings.ClientCertificate != CertificateNeed.None;
        OpenSsl.SetOptions(handle, OpenSsl.OptionServerChooses | (asks ? OpenSsl.OptionNoTicket : 0));
        if (asks)
        {
            // Disable session tickets, because a resumed session would skip verification even if the client's CA has been removed.
            OpenSsl.SetTickets(handle, 0);
            OpenSsl.SetVerify(
                handle, OpenSsl.VerifyPeer | (settings.ClientCertificate == CertificateNeed.Required ? OpenSsl.VerifyNeedsCertificate : 0), 0);
            foreach (var authority in trusted!.Certificates)
            {
                // Clients with several certificates select one by these CA names.
                context.With(authority, certificate => OpenSsl.NameAuthority(handle, certificate));
            }
        }

        return context;
    }

    /// <summary>Creates a context for outgoing connections.</summary>
    /// <inheritdoc cref="ForServer"/>
    public static TlsContext ForClient(TlsSettings settings, CertificateStore? own, CertificateStore? trusted)
    {
        var context = New(settings, own, trusted);
        if (trusted is null)
        {
            OpenSsl.TrustMachine(context.handle);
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

    private static TlsContext New(TlsSettings settings, CertificateStore? own, CertificateStore? trusted)
    {
        Base.Check.That(OpenSsl.Problem is null);
        OpenSsl.ClearErrors();
        var context = new TlsContext(OpenSsl.NewContext(OpenSsl.AnyVersion()))
        {
            ChecksHost = settings.ChecksHost,
            Trusted = [.. (trusted?.Certificates ?? []).Select(certificate => (certificate.RawData, TrustedAuthority.Of(certificate)))],
        };
        var handle = context.handle;
        OpenSsl.SetOptions(handle, OpenSsl.OptionNoCompression | OpenSsl.OptionNoRenegotiation);
        OpenSsl.Control(handle, OpenSsl.ControlMode, OpenSsl.ModePartialWrite | OpenSsl.ModeMovingBuffer | OpenSsl.ModeReleaseBuffers
            | OpenSsl.ModeChainAsGiven, 0);
        OpenSsl.Control(handle, OpenSsl.ControlSessionCache, 0, 0);
        OpenSsl.Control(handle, OpenSsl.ControlReadAhead, 1, 0);
        OpenSsl.SetReadBuffer(handle, ReadBufferBytes);
        SetVersions(handle, ConfigRules.Items(settings.Protocols), ConfigRules.Items(settings.Ciphers));
        if (own is not null)
        {
            context.Use(own);
        }

        foreach (var authority in trusted?.Certificates ?? [])
        {
            context.With(authority, certificate => OpenSsl.AddTrusted(OpenSsl.TrustOf(handle), certificate));
        }

        OpenSsl.SetTrustFlags(OpenSsl.TrustOf(handle), OpenSsl.AnyTrustedCertificateIsARoot);
        return context;
    }

    private static void SetVersions(nint context, string[] versions, string[] ciphers)
    {
        var numbers = versions.Select(version => version switch
        {
            "TLSv1" => OpenSsl.Tls10,
            "TLSv1.1" => OpenSsl.Tls11,
            "TLSv1.2" => OpenSsl.Tls12,
            "TLSv1.3" => OpenSsl.Tls13,
            _ => throw new CertificateStoreException($"ssl.enabled.protocols contains the unknown version {version}; use TLSv1.2,TLSv1.3"),
        }).DefaultIfEmpty(OpenSsl.Tls12).ToList();
        var (least, most) = (numbers.Min(), numbers.Max());
        if (ciphers.Length > 0)
        {
            var newer = ciphers.Where(Suites13.Split(' ').Contains).ToList();
            var older = ciphers.Except(newer).Select(OpenSslName).ToList();
            (least, most) = (older.Count == 0 ? Math.Max(least, OpenSsl.Tls13) : least, newer.Count == 0 ? Math.Min(most, OpenSsl.Tls12) : most);
            Check((newer.Count == 0 || OpenSsl.SetCiphers13(context, string.Join(':', newer)) == 1)
                && (older.Count == 0 || OpenSsl.SetCiphers(context, string.Join(':', older)) == 1), "ssl.cipher.suites contains no usable cipher suite");
        }

        OpenSsl.Control(context, OpenSsl.ControlLeastVersion, least, 0);
        OpenSsl.Control(context, OpenSsl.ControlMostVersion, most, 0);
        Check(least <= most, "ssl.cipher.suites contains no cipher suite for the versions in ssl.enabled.protocols");
    }

    private static string OpenSslName(string cipher) => Marshal.PtrToStringUTF8(OpenSsl.CipherNamed(cipher)) is { } name && name != "(NONE)"
        ? name : throw new CertificateStoreException($"ssl.cipher.suites contains {cipher}, which the installed OpenSSL does not support");

    private static void Check(bool isRight, string problem)
    {
        if (!isRight)
        {
            throw new CertificateStoreException($"{problem}: {OpenSsl.TakeError()}");
        }
    }

    private void Use(CertificateStore own)
    {
        var chain = own.Chain;
        With(chain[0], certificate => OpenSsl.UseCertificate(handle, certificate));
        foreach (var next in chain.Skip(1))
        {
            With(next, certificate => (int)OpenSsl.Control(handle, OpenSsl.ControlChain, 1, certificate));
        }

        fixed (byte* first = own.Key)
        {
            var at = first;
            var key = OpenSsl.ReadKey(0, &at, own.Key!.Length);
            Check(key != 0, "OpenSSL cannot read the private key");
            var isUsed = OpenSsl.UseKey(handle, key) == 1;
            OpenSsl.FreeKey(key);
            Check(isUsed, "the private key does not match the first certificate");
        }
    }

    private void With(X509Certificate2 certificate, Func<nint, int> use)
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
