using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Security.Tls;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>The keystore and truststore of a test listener, and the messages logged about them. Owned by its test.</summary>
internal sealed class TlsFiles : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Dictionary<string, string> _settings = [];
    private readonly MemoryStream _log = new();

    public TlsFiles(TestAuthority authority, TestCertificate? own = null, params (string Key, string Value)[] settings)
    {
        File.WriteAllText(KeyStore, authority.Store(own));
        File.WriteAllText(TrustStore, authority.Pem);
        _settings["listeners"] = "SSL://127.0.0.1:0";
        _settings["inter.broker.listener.name"] = "SSL";
        _settings["ssl.keystore.location"] = KeyStore;
        _settings["ssl.truststore.location"] = TrustStore;
        foreach (var (key, value) in settings)
        {
            _settings[key] = value;
        }

        Source = new TlsSource("listener SSL", "localhost", Of, new OperatorLog(_log, isJson: false, LogLevel.Info));
        Source.Open(Config, DateTimeOffset.UtcNow);
        Listener = new ListenerTls(Source, PrincipalMapping.Of(Config, "SSL"), new AuthorityUses());
    }

    public string KeyStore => _folder.At("node.pem");

    public string TrustStore => _folder.At("trusted.pem");

    public BrokerConfig Config => BrokerConfig.Of(_settings);

    public TlsSource Source { get; }

    public ListenerTls Listener { get; }

    /// <summary>The log so far.</summary>
    public string Log => System.Text.Encoding.UTF8.GetString(_log.ToArray());

    public void Dispose() => _folder.Dispose();

    private static TlsSettings Of(BrokerConfig config) => TlsSettings.OfListener(config, config.Listeners.First(listener => listener.UsesTls));
}
