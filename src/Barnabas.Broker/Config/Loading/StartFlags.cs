using System.Globalization;
using Barnabas.Broker.Config.Security;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Config.Loading;

/// <summary>Translates the flags of <c>barnabas start</c> into configuration keys. Stateless.</summary>
internal static class StartFlags
{
    private const string Loopback = "127.0.0.1",
        UserFlag = "--user",
        TlsFlag = "--tls";

    /// <summary>Sets the keys that correspond to the flags, overriding other sources. <see cref="Listen"/> is applied later.</summary>
    public static void Apply(ConfigInputs inputs, Dictionary<string, ConfigSetting> settings)
    {
        if (inputs.AllowPublic)
        {
            Set(settings, BrokerConfig.AllowPublicKey, "true", "--insecure-allow-public");
        }

        if (inputs.Data is not null)
        {
            Set(settings, "log.dirs", inputs.Data, "--data");
        }

        var (name, flag) = (inputs.User, inputs.Tls) switch
        {
            (null, null) => ("PLAINTEXT", null),
            (null, _) => ("SSL", TlsFlag),
            (_, null) => ("SASL_PLAINTEXT", UserFlag),
            _ => ("SASL_SSL", UserFlag),
        };
        if (inputs.Listen is not null)
        {
            settings.Remove("listeners");
        }
        else if (flag is not null)
        {
            // With --user, a controller listener would be open to every local user, and a single node does not need one.
            var controller = inputs.User is null ? $",CONTROLLER://{Loopback}:9093" : "";
            settings.TryAdd("listeners", new ConfigSetting("listeners", $"{name}://{Loopback}:9092{controller}", flag));
        }

        if (
            flag is not null
            && (!settings.TryGetValue("listeners", out var listeners) || listeners.Value.Contains($"{name}://", StringComparison.Ordinal))
        )
        {
            settings.TryAdd("inter.broker.listener.name", new ConfigSetting("inter.broker.listener.name", name, flag));
        }

        if (inputs.Tls is not null)
        {
            Set(settings, "ssl.keystore.location", inputs.Tls, TlsFlag);
        }

        if (inputs.User is not null)
        {
            settings.TryAdd(
                "sasl.enabled.mechanisms",
                new ConfigSetting("sasl.enabled.mechanisms", string.Join(',', ScramHash.All.Select(hash => hash.Name)), UserFlag)
            );
            if (inputs.File is null)
            {
                settings.TryAdd(
                    AuthorizationConfig.AuthorizerKey,
                    new ConfigSetting(AuthorizationConfig.AuthorizerKey, AuthorizationConfig.StandardAuthorizer, UserFlag)
                );
                if (settings[AuthorizationConfig.AuthorizerKey].Value.Length > 0)
                {
                    settings.TryAdd(
                        AuthorizationConfig.SuperUsersKey,
                        new ConfigSetting(AuthorizationConfig.SuperUsersKey, $"User:{inputs.User}", UserFlag)
                    );
                }
            }
        }
    }

    /// <summary>
    /// Verifies that every listener uses SASL if <c>--user</c> is given, and that every client listener uses TLS if <c>--tls</c> is given.
    /// </summary>
    /// <exception cref="StartupException">A listener is unprotected.</exception>
    public static void Check(ConfigInputs inputs, BrokerConfig config)
    {
        if (inputs.User is not null && config.Listeners.FirstOrDefault(listener => !listener.UsesSasl) is { } open)
        {
            throw new StartupException(
                $"{config.GetOrigin("listeners")}: {UserFlag} requires authentication, "
                    + $"but listener {open.Name} does not use SASL; map it to "
                    + "SASL_PLAINTEXT or SASL_SSL in listener.security.protocol.map, or remove it"
            );
        }

        if (inputs.Tls is not null && config.Listeners.FirstOrDefault(listener => !listener.UsesTls && !listener.IsController) is { } plain)
        {
            throw new StartupException(
                $"{config.GetOrigin("listeners")}: {TlsFlag} requires TLS, but listener {plain.Name} does not use TLS; map it to "
                    + $"{(plain.UsesSasl ? "SASL_SSL" : "SSL")} in listener.security.protocol.map, or remove it"
            );
        }
    }

    /// <summary>
    /// Replaces <c>listeners</c> with one client listener and one controller listener. The client listener keeps the name that other keys
    /// refer to, so that <c>advertised.listeners</c> still applies. Placeholders must already be resolved.
    /// </summary>
    public static void Listen(string text, Dictionary<string, ConfigSetting> settings, ConfigLoader.Diagnostics diagnostics, bool hasUsers)
    {
        text = text.Trim();
        var isPort = ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _);
        if (!HostAndPort.TryParse(isPort ? $"{Loopback}:{text}" : text, out var listen))
        {
            throw new StartupException($"--listen {text}: expected HOST:PORT or PORT, for example 127.0.0.1:9092");
        }

        var controller = Items(settings, "controller.listener.names") is [var first, ..] ? first : "CONTROLLER";
        var advertised = Items(settings, "advertised.listeners")
            .Where(item => GetListenerName(item) is { Length: > 0 } name && name != controller.ToUpperInvariant())
            .ToList();
        if (advertised.Count > 1)
        {
            throw new StartupException(
                $"--listen {text} opens one client listener, but advertised.listeners "
                    + $"({settings["advertised.listeners"].Origin}) has {advertised.Count}; set listeners instead of --listen"
            );
        }

        var interBroker = Items(settings, "inter.broker.listener.name") is [var used] ? used : null;
        var name = advertised.Count == 1 ? GetListenerName(advertised[0]) : interBroker ?? "PLAINTEXT";
        var controllerPort = listen.Port is 0 or 65535 ? 0 : listen.Port + 1;
        Set(
            settings,
            "listeners",
            hasUsers ? $"{name}://{listen}" : $"{name}://{listen},{controller}://{Loopback}:{controllerPort}",
            "--listen"
        );
        Set(settings, "controller.listener.names", controller, "--listen");
        if (
            advertised.Count == 1
            && HostAndPort.TryParse(advertised[0][(name.Length + 3)..], out var advertisedAddress)
            && advertisedAddress.Host is Loopback or "localhost"
            && advertisedAddress.Port != listen.Port
        )
        {
            diagnostics.Warnings.Add(
                $"--listen {text}, but advertised.listeners ({settings["advertised.listeners"].Origin}) tells clients to "
                    + $"connect to {advertisedAddress}; change it too, unless that port is forwarded to this listener"
            );
        }
    }

    private static string GetListenerName(string endpoint) =>
        endpoint[..Math.Max(endpoint.IndexOf("://", StringComparison.Ordinal), 0)].ToUpperInvariant();

    private static string[] Items(Dictionary<string, ConfigSetting> settings, string key) =>
        settings.TryGetValue(key, out var setting) ? ConfigRules.Items(setting.Value) : [];

    private static void Set(Dictionary<string, ConfigSetting> settings, string key, string value, string origin) =>
        settings[key] = new ConfigSetting(key, value, origin);
}
