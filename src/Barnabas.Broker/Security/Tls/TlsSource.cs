using System.Security.Cryptography;
using System.Text;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Loads and reloads the keys and certificates for one listener, or for connections to that listener on other nodes. Written by the thread
/// that checks the files; any thread may read <see cref="Context"/>. Inconsistent files are ignored, because they may be partly written.
/// </summary>
/// <param name="what">The name of the listener or connections, for messages.</param>
/// <param name="host">The advertised host; null for outgoing connections.</param>
/// <param name="settingsOf">Reads the TLS settings from a configuration.</param>
/// <param name="log">Receives reloads, certificate problems and expiry warnings.</param>
internal sealed class TlsSource(string what, string? host, Func<BrokerConfig, TlsSettings> settingsOf, OperatorLog log)
{
    private static readonly TimeSpan WarnsAhead = TimeSpan.FromDays(30), WarnsEach = TimeSpan.FromDays(1);

    private readonly bool _isServer = host is not null;
    private TlsContext? _context;
    private CertificateStore? _own;
    private TlsSettings? _settings;
    private byte[] _seen = [];
    private string? _problem;
    private DateTimeOffset _ends, _warnedAt;

    /// <summary>The context for new connections.</summary>
    public TlsContext Context => Volatile.Read(ref _context)!;

    /// <summary>The certificate that this node presents, or null. Only the thread that checks the files may read it.</summary>
    public byte[]? OwnCertificate => _own?.Certificates[0].RawData;

    /// <summary>Loads the stores for the first time.</summary>
    /// <exception cref="StartupException">A store is missing, unreadable or inconsistent.</exception>
    public void Open(BrokerConfig config, DateTimeOffset now)
    {
        try
        {
            Load(settingsOf(config));
        }
        catch (CertificateStoreException fault)
        {
            throw new StartupException($"{what}: {fault.Message}", fault);
        }

        WarnOfEnd(now);
    }

    /// <summary>Reloads the stores if they have changed and are valid. May block.</summary>
    public void Look(BrokerConfig config, DateTimeOffset now)
    {
        try
        {
            if (Load(settingsOf(config)))
            {
                log.Info("tls", $"{what}: loaded new certificates; the node's certificate is valid until {_ends:yyyy-MM-dd}, and existing connections stay open");
            }
        }
        catch (CertificateStoreException fault)
        {
            if (fault.Message != _problem)
            {
                log.Warn("tls", $"{what}: keeping the previous certificates: {fault.Message}");
            }

            _problem = fault.Message;
        }

        WarnOfEnd(now);
    }

    /// <summary>Validates a proposed configuration without applying it. Returns an error message, or null. May block.</summary>
    public string? ProblemOf(BrokerConfig config)
    {
        var settings = settingsOf(config);
        if (settings == _settings)
        {
            return null;
        }

        try
        {
            Make(_settings, settings, BytesOf(settings.Own), BytesOf(settings.Trusted)).Context.Dispose();
            return null;
        }
        catch (CertificateStoreException fault)
        {
            return $"{what}: {fault.Message}";
        }
    }

    /// <summary>Loads the stores. Returns false if nothing has changed since the last check.</summary>
    private bool Load(TlsSettings settings)
    {
        var (own, trusted) = (BytesOf(settings.Own), BytesOf(settings.Trusted));
        var seen = SHA256.HashData([.. SHA256.HashData(own), .. SHA256.HashData(trusted)]);
        if (settings == _settings && seen.AsSpan().SequenceEqual(_seen))
        {
            return false;
        }

        // Invalid contents are remembered too, so that each state causes only one warning.
        var before = _settings;
        (_settings, _seen) = (settings, seen);
        var (context, ownStore) = Make(before, settings, own, trusted);
        Volatile.Write(ref _context, context);
        _ends = ownStore is null ? DateTimeOffset.MaxValue : new DateTimeOffset(ownStore.Certificates[0].NotAfter);
        (_own, _warnedAt, _problem) = (ownStore, default, null);
        if (ownStore is not null && CertificateUse.Shortcoming(ownStore.Certificates[0], host) is { } shortcoming)
        {
            log.Warn("tls", $"{what}: {shortcoming}");
        }

        return true;
    }

    /// <summary>Validates both stores, and creates a context from them.</summary>
    private (TlsContext Context, CertificateStore? Own) Make(TlsSettings? before, TlsSettings settings, byte[] ownBytes, byte[] trustedBytes)
    {
        var (own, trusted) = (Read(settings.Own, ownBytes, wantsKey: true), Read(settings.Trusted, trustedBytes, wantsKey: false));
        Check(settings, own);
        CheckNames(before, settings, own);
        return (_isServer ? TlsContext.ForServer(settings, own!, trusted) : TlsContext.ForClient(settings, own, trusted), own);
    }

    private void Check(TlsSettings settings, CertificateStore? own)
    {
        if (_isServer && own is null)
        {
            throw new CertificateStoreException("no certificate is configured; set ssl.keystore.location");
        }

        if (_isServer && settings.ClientCertificate != CertificateNeed.None && settings.Trusted is null)
        {
            throw new CertificateStoreException("client certificates are enabled, but no truststore is configured; set ssl.truststore.location");
        }

        if (own is { Key: null })
        {
            throw new CertificateStoreException($"{settings.Own} has no private key");
        }
    }

    /// <summary>
    /// Verifies that a dynamically configured keystore identifies the same node, as Kafka does, so that permission to alter configuration
    /// does not allow impersonation. New contents of the same file are not restricted.
    /// </summary>
    private void CheckNames(TlsSettings? before, TlsSettings settings, CertificateStore? own)
    {
        if (_own is null || own is null || before is null || before.Own == settings.Own)
        {
            return;
        }

        var (old, next) = (_own.Certificates[0], own.Certificates[0]);
        if (!settings.AllowsOtherSubject && !old.Subject.Equals(next.Subject, StringComparison.OrdinalIgnoreCase))
        {
            throw new CertificateStoreException($"{settings.Own} has the subject {next.Subject} instead of {old.Subject}; set ssl.allow.dn.changes=true to allow this");
        }

        if (!settings.AllowsOtherNames && !CertificateUse.NamesOf(old).IsSubsetOf(CertificateUse.NamesOf(next)))
        {
            throw new CertificateStoreException($"{settings.Own} lacks host names of the previous certificate; set ssl.allow.san.changes=true to allow this");
        }
    }

    private static byte[] BytesOf(StoreSettings? store)
    {
        if (store?.Location is not { } location)
        {
            return Encoding.UTF8.GetBytes(store?.Text ?? "");
        }

        try
        {
            return File.ReadAllBytes(location);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new CertificateStoreException($"{location} cannot be read: {fault.Message}", fault);
        }
    }

    private static CertificateStore? Read(StoreSettings? store, byte[] bytes, bool wantsKey)
    {
        try
        {
            return store is null ? null : CertificateStore.Read(bytes, store.Password, store.KeyPassword, wantsKey);
        }
        catch (CertificateStoreException fault)
        {
            throw new CertificateStoreException($"{store} {fault.Message}", fault);
        }
    }

    private void WarnOfEnd(DateTimeOffset now)
    {
        if (_ends - now < WarnsAhead && now - _warnedAt >= WarnsEach)
        {
            _warnedAt = now;
            log.Warn("tls", _ends < now ? $"{what}: the node's certificate expired on {_ends:yyyy-MM-dd}, and peers reject it; renew it"
                : $"{what}: the node's certificate expires on {_ends:yyyy-MM-dd}; renew it before then");
        }
    }
}
