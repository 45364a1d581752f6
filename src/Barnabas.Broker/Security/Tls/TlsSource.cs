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
/// <param name="description">The name of the listener or connections, for messages.</param>
/// <param name="host">The advertised host; null for outgoing connections.</param>
/// <param name="getSettings">Reads the TLS settings from a configuration.</param>
/// <param name="log">Receives reloads, certificate problems and expiry warnings.</param>
internal sealed class TlsSource(string description, string? host, Func<BrokerConfig, TlsSettings> getSettings, OperatorLog log)
{
    private static readonly TimeSpan ExpiryWarningPeriod = TimeSpan.FromDays(30),
        ExpiryWarningInterval = TimeSpan.FromDays(1);

    private readonly bool _isServer = host is not null;
    private TlsContext? _context;
    private CertificateStore? _keystore,
        _truststore;
    private StoreSettings? _keystoreSettings; // The source of _keystore.
    private TlsSettings? _settings; // The last settings that were tried, even if they were rejected.
    private byte[] _contentHash = [];
    private string? _problem;
    private DateTimeOffset _expiresAt,
        _warnedAt;

    /// <summary>The context for new connections.</summary>
    public TlsContext Context => Volatile.Read(ref _context)!;

    /// <summary>The stores of <see cref="Context"/>. Any thread may read them.</summary>
    public (CertificateStore? Keystore, CertificateStore? Truststore) Stores =>
        (Volatile.Read(ref _keystore), Volatile.Read(ref _truststore));

    /// <summary>The certificate that this node presents, or null. Only the thread that checks the files may read it.</summary>
    public byte[]? LocalCertificate => _keystore?.Certificates[0].RawData;

    /// <summary>The name of the listener or connections.</summary>
    public string Description => description;

    /// <summary>
    /// Returns the validity periods of the node's certificate and its issuers in either store, or none without a keystore. Of several
    /// trusted CAs with the issuer's name, the longest-lived counts. Any thread may call it.
    /// </summary>
    public IEnumerable<(DateTimeOffset Start, DateTimeOffset Expiry)> ListValidities()
    {
        if (Stores is not ({ Chain: var chain }, var trusted))
        {
            return [];
        }

        var issuer = trusted?.Certificates.Where(each => each.Subject == chain[^1].Issuer).MaxBy(each => each.NotAfter);
        return chain.Append(issuer ?? chain[0]).Select(each => (new DateTimeOffset(each.NotBefore), new DateTimeOffset(each.NotAfter)));
    }

    /// <summary>Loads the stores for the first time.</summary>
    /// <exception cref="StartupException">A store is missing, unreadable or inconsistent.</exception>
    public void Open(BrokerConfig config, DateTimeOffset now)
    {
        var settings = getSettings(config);
        if (FindMissingStore(settings) is { } missing)
        {
            config.Reject(new StartupException($"{description}: {missing}"));
            return;
        }

        try
        {
            Load(settings);
            WarnIfExpiring(now);
        }
        catch (CertificateStoreException exception)
        {
            config.Reject(
                new StartupException($"{description}: {exception.Message}", exception)
                {
                    DependsOnHost = exception.InnerException is IOException or UnauthorizedAccessException,
                }
            );
        }
    }

    /// <summary>Reloads the stores if they have changed and are valid. May block.</summary>
    public void Reload(BrokerConfig config, DateTimeOffset now)
    {
        try
        {
            if (Load(getSettings(config)))
            {
                log.Info(
                    "tls",
                    $"{description}: loaded new certificates; the node's certificate is valid until {_expiresAt:yyyy-MM-dd}, "
                        + $"and existing connections stay open"
                );
            }
        }
        catch (CertificateStoreException exception)
        {
            if (exception.Message != _problem)
            {
                log.Warn("tls", $"{description}: keeping the previous certificates: {exception.Message}");
            }

            _problem = exception.Message;
        }

        WarnIfExpiring(now);
    }

    /// <summary>Validates a proposed configuration without applying it. Returns an error message, or null. May block.</summary>
    public string? Validate(BrokerConfig config)
    {
        var settings = getSettings(config);
        if (settings == _settings)
        {
            return null;
        }

        try
        {
            CreateContext(settings, ReadContents(settings)).Context.Dispose();
            return null;
        }
        catch (CertificateStoreException exception)
        {
            return $"{description}: {exception.Message}";
        }
    }

    /// <summary>Loads the stores. Returns false if nothing has changed since the last check.</summary>
    private bool Load(TlsSettings settings)
    {
        var contents = ReadContents(settings);
        var contentHash = contents.ComputeHash();
        if (settings == _settings && contentHash.AsSpan().SequenceEqual(_contentHash))
        {
            return false;
        }

        // Invalid contents are remembered too, so that each state causes only one warning.
        _settings = settings;
        _contentHash = contentHash;
        (var context, var loadedKeystore, _truststore) = CreateContext(settings, contents);
        Volatile.Write(ref _context, context);
        _expiresAt = loadedKeystore is null ? DateTimeOffset.MaxValue : new DateTimeOffset(loadedKeystore.Certificates[0].NotAfter);
        _keystore = loadedKeystore;
        _keystoreSettings = settings.Keystore;
        _warnedAt = default;
        _problem = null;
        if (loadedKeystore is not null && CertificateUse.Validate(loadedKeystore.Certificates[0], host) is { } problem)
        {
            log.Warn("tls", $"{description}: {problem}");
        }

        return true;
    }

    /// <summary>Validates both stores, and creates a context from them.</summary>
    private (TlsContext Context, CertificateStore? Keystore, CertificateStore? Truststore) CreateContext(
        TlsSettings settings,
        Contents contents
    )
    {
        var keystore = AddKey(Read(settings.Keystore, contents.Keystore, requiresKey: true), settings.Keystore, contents.Key);
        var trusted = Read(settings.Truststore, contents.Trusted, requiresKey: false);
        Check(settings, keystore);
        CheckNames(settings, keystore);
        return (
            _isServer ? TlsContext.ForServer(settings, keystore!, trusted) : TlsContext.ForClient(settings, keystore, trusted),
            keystore,
            trusted
        );
    }

    private string? FindMissingStore(TlsSettings settings)
    {
        if (!_isServer)
        {
            return null;
        }

        if (settings.Keystore is null)
        {
            return "no certificate is configured; set ssl.keystore.location";
        }

        return settings.ClientCertificate != ClientAuthMode.None && settings.Truststore is null
            ? "client certificates are enabled, but no truststore is configured; set ssl.truststore.location"
            : null;
    }

    private void Check(TlsSettings settings, CertificateStore? keystore)
    {
        if (FindMissingStore(settings) is { } missing)
        {
            throw new CertificateStoreException(missing);
        }

        if (keystore is { Key: null })
        {
            var hint = _isServer ? $"; if the key is in another file, set {TlsSettings.KeyLocationKey}" : "";
            throw new CertificateStoreException($"{settings.Keystore} has no private key{hint}");
        }
    }

    /// <summary>
    /// Verifies that a dynamically configured keystore identifies the same node, as Kafka does, so that permission to alter configuration
    /// does not allow impersonation. The check is skipped if only the contents of the keystore in use have changed.
    /// </summary>
    private void CheckNames(TlsSettings settings, CertificateStore? keystore)
    {
        if (_keystore is null || keystore is null || _keystoreSettings == settings.Keystore)
        {
            return;
        }

        var old = _keystore.Certificates[0];
        var next = keystore.Certificates[0];
        if (!settings.AllowsOtherSubject && !old.Subject.Equals(next.Subject, StringComparison.OrdinalIgnoreCase))
        {
            throw new CertificateStoreException(
                $"{settings.Keystore} has the subject {next.Subject} instead of {old.Subject}; "
                    + $"set ssl.allow.dn.changes=true to allow this"
            );
        }

        if (!settings.AllowsOtherNames && !CertificateUse.GetAlternativeNames(old).IsSubsetOf(CertificateUse.GetAlternativeNames(next)))
        {
            throw new CertificateStoreException(
                $"{settings.Keystore} lacks host names of the previous certificate; set ssl.allow.san.changes=true to allow this"
            );
        }
    }

    private static Contents ReadContents(TlsSettings settings)
    {
        Contents ReadOnce() =>
            new(
                ReadBytes(settings.Keystore),
                settings.Keystore?.KeyLocation is { } key ? ReadFile(key) : [],
                ReadBytes(settings.Truststore)
            );

        // A renewal between two reads would pair the previous certificate with the new key.
        var contents = ReadOnce();
        return contents.Key.Length == 0 || contents.Keystore.AsSpan().SequenceEqual(ReadBytes(settings.Keystore)) ? contents : ReadOnce();
    }

    // A keystore's own key has precedence, because a listener with a complete keystore also inherits the key file of the other listeners.
    private static CertificateStore? AddKey(CertificateStore? keystore, StoreSettings? store, byte[] key)
    {
        if (keystore is not { Key: null } || store?.KeyLocation is null)
        {
            return keystore;
        }

        try
        {
            return keystore.WithKey(key, store.KeyPassword ?? store.Password);
        }
        catch (CertificateStoreException exception)
        {
            throw new CertificateStoreException($"{store.KeyLocation} {exception.Message}", exception);
        }
    }

    private static byte[] ReadBytes(StoreSettings? store) =>
        store?.Location is { } location ? ReadFile(location) : Encoding.UTF8.GetBytes(store?.Text ?? "");

    private static byte[] ReadFile(string location)
    {
        try
        {
            return File.ReadAllBytes(location);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CertificateStoreException($"{location} cannot be read: {exception.Message}", exception);
        }
    }

    private static CertificateStore? Read(StoreSettings? store, byte[] bytes, bool requiresKey)
    {
        try
        {
            return store is null ? null : CertificateStore.Read(bytes, store.Password, store.KeyPassword, requiresKey);
        }
        catch (CertificateStoreException exception)
        {
            throw new CertificateStoreException($"{store} {exception.Message}", exception);
        }
    }

    private void WarnIfExpiring(DateTimeOffset now)
    {
        if (_expiresAt - now < ExpiryWarningPeriod && now - _warnedAt >= ExpiryWarningInterval)
        {
            _warnedAt = now;
            log.Warn(
                "tls",
                _expiresAt < now
                    ? $"{description}: the node's certificate expired on {_expiresAt:yyyy-MM-dd}, and peers reject it; renew it"
                    : $"{description}: the node's certificate expires on {_expiresAt:yyyy-MM-dd}; renew it before then"
            );
        }
    }

    /// <summary>The bytes of the stores and of the key file; empty where there is none. Immutable.</summary>
    private sealed record Contents(byte[] Keystore, byte[] Key, byte[] Trusted)
    {
        public byte[] ComputeHash() => [.. SHA256.HashData(Keystore), .. SHA256.HashData(Key), .. SHA256.HashData(Trusted)];
    }
}
