using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Security.Tls;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>The keystore and truststore of a test listener, and the messages logged about them. Owned by its test.</summary>
internal sealed class TlsFiles : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Dictionary<string, string> _settings = [];
    private readonly MemoryStream _log = new();

    public TlsFiles(
        TestCertificateAuthority authority,
        TestCertificateOptions? options = null,
        params (string Key, string Value)[] settings
    )
    {
        File.WriteAllText(KeyStore, authority.IssueKeystore(options));
        File.WriteAllText(TrustStore, authority.Pem);
        _settings["listeners"] = "SSL://127.0.0.1:0";
        _settings["inter.broker.listener.name"] = "SSL";
        _settings["ssl.keystore.location"] = KeyStore;
        _settings["ssl.truststore.location"] = TrustStore;
        foreach (var (key, value) in settings)
        {
            _settings[key] = value;
        }

        Source = new TlsSource("listener SSL", "localhost", GetSettings, new OperatorLog(_log, isJson: false, LogLevel.Info));
        Source.Open(Config, DateTimeOffset.UtcNow);
        Listener = new ListenerTls(Source, PrincipalMapping.ForListener(Config, "SSL"), new CaUsageTracker());
    }

    public string KeyStore => _folder.At("node.pem");

    public string TrustStore => _folder.At("trusted.pem");

    public BrokerConfig Config => BrokerConfig.FromSettings(_settings);

    public TlsSource Source { get; }

    public ListenerTls Listener { get; }

    /// <summary>The log so far.</summary>
    public string Log => System.Text.Encoding.UTF8.GetString(_log.ToArray());

    /// <summary>Changes a setting of <see cref="Config"/> without reloading.</summary>
    public void Set(string key, string value) => _settings[key] = value;

    public void Dispose() => _folder.Dispose();

    private static TlsSettings GetSettings(BrokerConfig config) =>
        TlsSettings.ForListener(config, config.Listeners.First(listener => listener.UsesTls));
}
