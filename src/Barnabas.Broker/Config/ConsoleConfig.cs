using System.Net;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config;

/// <summary>The settings of the web console, which only the <c>barnabas</c> program serves. Immutable.</summary>
/// <param name="EndPoint">The address; port 0 selects a free port.</param>
/// <param name="Listener">The listener through which visitors act.</param>
/// <param name="UsesTls">Whether the console uses HTTPS.</param>
/// <param name="IsDefault">Whether the operator did not configure the address, so that a busy port is no error.</param>
internal sealed record ConsoleConfig(IPEndPoint EndPoint, ListenerConfig Listener, bool UsesTls, bool IsDefault)
{
    public const string ListenKey = "barnabas.console.listen",
        UrlKey = "barnabas.console.url",
        ReadOnlyKey = "barnabas.console.read.only";
    public const string DefaultListen = "127.0.0.1:9070",
        Off = "off";

    private const string ListenerKey = "barnabas.console.listener.name",
        TlsKey = "barnabas.console.tls";

    /// <summary>Returns the settings, or null if the console is off, or is on by default and has no listener that it can use.</summary>
    /// <exception cref="StartupException">The settings are invalid, or would expose the console without authentication and TLS.</exception>
    public static ConsoleConfig? Read(BrokerConfig config)
    {
        if (!config.HasConsole)
        {
            return null;
        }

        var origin = config.GetOrigin(ListenKey);
        var name = config.Text(ListenerKey);
        var isDefault = origin == SingleNodeProfile.Origin;
        if (
            config.Listeners.FirstOrDefault(each =>
                IsUsable(config, each) && (name is null || each.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            )
            is not { } listener
        )
        {
            const string Need = "a client listener that does not require client certificates, which a browser cannot pass on";
            return name is not null ? throw new StartupException($"{config.GetOrigin(ListenerKey)}: {ListenerKey}: {name} is not {Need}")
                : isDefault ? null
                : throw new StartupException($"{origin}: the console needs {Need}; add one, or set {ListenKey}={Off}");
        }

        var usesTls = config.Text(TlsKey) is null ? listener.UsesTls : config.Boolean(TlsKey);
        if (usesTls && !listener.UsesTls)
        {
            throw new StartupException(
                $"{config.GetOrigin(TlsKey)}: {TlsKey} needs the keystore of a listener with TLS, but {listener.Name} has none; "
                    + $"select another listener with {ListenerKey}"
            );
        }

        var isProtected = usesTls && listener.UsesSasl && !SaslConfigReader.AcceptsUnsignedTokens(config, listener.Name);
        var endPoint = ListenerReader.ReadEndPoint(
            config.Text(ListenKey)!,
            ListenKey,
            config.AllowPublic || isProtected,
            $"use a loopback address, a SASL_SSL listener with {TlsKey}=true",
            origin,
            HostResolver.System
        );
        return new ConsoleConfig(endPoint, listener, usesTls, isDefault);
    }

    /// <summary>Returns the warning for a default address that cannot be bound.</summary>
    public static string DescribeBusyDefault(string cause) => $"the web console is off: {cause}; choose another address with {ListenKey}";

    private static bool IsUsable(BrokerConfig config, ListenerConfig listener) =>
        !listener.IsController && ClientCertificates.GetMode(config, listener.Name, listener.Protocol) != ClientAuthMode.Required;
}
