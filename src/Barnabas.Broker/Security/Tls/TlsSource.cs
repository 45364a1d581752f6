using System.Security.Cryptography;
using System.Text;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// The keys and certificates of one listener, or of the links to one, as they lie on disk now. Written by whoever looks after them; any thread takes
/// <see cref="Context"/>. What is new and does not hold together changes nothing: it may be half written.
/// </summary>
/// <param name="what">For messages: listener SSL, or the links to it.</param>
/// <param name="host">Where clients are told to connect; null for links.</param>
/// <param name="settingsOf">Finds what the configuration says.</param>
/// <param name="log">Told of changes, of what others will refuse, and of ends to come.</param>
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

    /// <summary>What new connections go by.</summary>
    public TlsContext Context => Volatile.Read(ref _context)!;

    /// <summary>What this side shows to others; null for nothing. For whoever looks after it.</summary>
    public byte[]? OwnCertificate => _own?.Certificates[0].RawData;

    /// <summary>Reads everything for the first time.</summary>
    /// <exception cref="StartupException">Something is missing, cannot be read or does not belong together.</exception>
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

    /// <summary>Looks again, and takes what is new and good. May block.</summary>
    public void Look(BrokerConfig config, DateTimeOffset now)
    {
        try
        {
            if (Load(settingsOf(config)))
            {
                log.Info("tls", $"{what} goes by new certificates, the node's own until {_ends:yyyy-MM-dd}; open connections stay");
            }
        }
        catch (CertificateStoreException fault)
        {
            if (fault.Message != _problem)
            {
                log.Warn("tls", $"{what} stays with its old certificates: {fault.Message}");
            }

            _problem = fault.Message;
        }

        WarnOfEnd(now);
    }

    /// <summary>Why it could not go by a configuration; null where it can, or goes by the same already. Changes nothing. May block.</summary>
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

    /// <summary>False when all is as it was at the last look.</summary>
    private bool Load(TlsSettings settings)
    {
        var (own, trusted) = (BytesOf(settings.Own), BytesOf(settings.Trusted));
        var seen = SHA256.HashData([.. SHA256.HashData(own), .. SHA256.HashData(trusted)]);
        if (settings == _settings && seen.AsSpan().SequenceEqual(_seen))
        {
            return false;
        }

        // Remembered even if it is wrong: one warning for each state.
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

    /// <summary>Makes of the bytes of both stores what connections go by, if all of it holds together.</summary>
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
            throw new CertificateStoreException("has no certificate; set ssl.keystore.location");
        }

        if (_isServer && settings.ClientCertificate != CertificateNeed.None && settings.Trusted is null)
        {
            throw new CertificateStoreException("asks clients for certificates, and trusts nobody; set ssl.truststore.location");
        }

        if (own is { Key: null })
        {
            throw new CertificateStoreException($"{settings.Own} has no private key");
        }
    }

    /// <summary>
    /// A store that is named at run time has to be of the same node, as in Kafka: whoever may change the configuration may not pose as another. What is new
    /// in the same file is its owner's business.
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
            throw new CertificateStoreException($"{settings.Own} is for {next.Subject}, and not for {old.Subject}; ssl.allow.dn.changes=true allows it");
        }

        if (!settings.AllowsOtherNames && !CertificateUse.NamesOf(old).IsSubsetOf(CertificateUse.NamesOf(next)))
        {
            throw new CertificateStoreException($"{settings.Own} lacks hosts that the certificate before it names; ssl.allow.san.changes=true allows it");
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
            log.Warn("tls", _ends < now ? $"{what}: the node's certificate has ended on {_ends:yyyy-MM-dd}, and others refuse it; renew it"
                : $"{what}: the node's certificate ends on {_ends:yyyy-MM-dd}; renew it before");
        }
    }
}
