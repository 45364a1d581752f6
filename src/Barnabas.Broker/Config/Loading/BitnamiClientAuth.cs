using Barnabas.Broker.Config.Security;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Applies the variables with which Bitnami's image requests client certificates: KAFKA_TLS_CLIENT_AUTH for every TLS listener, and
/// KAFKA_TLS_NAME_CLIENT_AUTH for one. Stateless.
/// </summary>
internal static class BitnamiClientAuth
{
    private const string Prefix = "KAFKA_TLS_",
        Suffix = "_CLIENT_AUTH",
        Variable = "KAFKA_TLS_CLIENT_AUTH",
        Key = "ssl.client.auth";

    /// <summary>Returns whether a variable is one of these.</summary>
    public static bool Contains(string variable) =>
        variable.StartsWith(Prefix, StringComparison.Ordinal) && variable.EndsWith(Suffix, StringComparison.Ordinal);

    /// <summary>
    /// Sets the key of each TLS listener. A variable never weakens what a key demands. It also never stops a node that has data, because
    /// earlier releases ignored it.
    /// </summary>
    public static void Apply(ConfigInputs inputs, Dictionary<string, ConfigSetting> settings, ConfigLoader.Diagnostics diagnostics)
    {
        if (!inputs.Environment.Any(each => Contains(each.Key) || KafkaEnvironment.IsBitnami(each.Key)))
        {
            return;
        }

        var hasData = HasData(settings);
        var listeners = GetTlsListeners(settings);
        foreach (var (name, usesSasl) in listeners)
        {
            var key = ConfigLoader.GetListenerPrefix(name) + Key;
            var configured = FindMode(settings, name, usesSasl);
            var variable = inputs.FindVariable(GetVariable(name)) is null && !settings.ContainsKey(key) ? Variable : GetVariable(name);
            var origin = ConfigLoader.EnvironmentOriginPrefix + variable;
            if (inputs.FindVariable(variable) is not { } value)
            {
                if (configured is null && !usesSasl)
                {
                    diagnostics.Warnings.Add(
                        $"listener {name} accepts clients without a certificate, unlike the default of Bitnami's image; "
                            + $"set {Variable} to required, or to none if this is intended"
                    );
                }
            }
            else if (hasData && FindObstacle(settings, name, value) is { } obstacle)
            {
                diagnostics.Warnings.Add(
                    $"{origin} has no effect, so listener {name} may accept clients without a certificate: {obstacle}"
                );
            }
            else if (Parse(value) is not { } mode)
            {
                diagnostics.AddError(origin, $"'{value}' is not valid for listener {name}; use required, requested or none");
            }
            else if (mode > (Parse(configured?.Value) ?? ClientAuthMode.None))
            {
                settings[key] = new ConfigSetting(key, value.ToLowerInvariant(), origin);
                if (hasData && mode == ClientAuthMode.Required)
                {
                    DisableBlockedServices(settings, origin, diagnostics.Warnings);
                }
            }
        }

        foreach (var (variable, _) in inputs.Environment.Where(each => Contains(each.Key)))
        {
            if (!listeners.Exists(listener => variable == Variable || variable == GetVariable(listener.Name)))
            {
                diagnostics.Warnings.Add($"{ConfigLoader.EnvironmentOriginPrefix}{variable} matches no TLS listener, and has no effect");
            }
        }
    }

    private static bool HasData(Dictionary<string, ConfigSetting> settings) =>
        GetItems(settings, settings.ContainsKey("log.dirs") ? "log.dirs" : "log.dir")
            .Concat(GetItems(settings, "metadata.log.dir"))
            .Any(directory => File.Exists(Path.Join(directory, MetaProperties.FileName)));

    private static string? FindObstacle(Dictionary<string, ConfigSetting> settings, string listener, string value)
    {
        return Parse(value) switch
        {
            null => $"replace '{value}' by required, requested or none",
            not ClientAuthMode.None when !IsSet("ssl.truststore.location") && !IsSet("ssl.truststore.certificates") =>
                "set ssl.truststore.location",
            _ => null,
        };

        bool IsSet(string key) => GetItems(settings, ConfigLoader.GetListenerPrefix(listener) + key).Concat(GetItems(settings, key)).Any();
    }

    // A web service cannot verify client certificates, so it would bypass the variable.
    private static void DisableBlockedServices(Dictionary<string, ConfigSetting> settings, string origin, List<string> warnings)
    {
        var unusable = GetTlsListeners(settings)
            .Where(listener => Parse(FindMode(settings, listener.Name, listener.UsesSasl)?.Value) == ClientAuthMode.Required)
            .Select(listener => listener.Name)
            .Concat(GetItems(settings, "controller.listener.names"))
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var service in WebService.All)
        {
            var candidates = GetItems(settings, settings.ContainsKey(service.ListenerKey) ? service.ListenerKey : "listeners");
            if (
                GetItems(settings, service.ListenKey) is [not WebService.Off]
                && candidates.All(each => unusable.Contains(each.Split(':')[0]))
            )
            {
                settings[service.ListenKey] = new ConfigSetting(service.ListenKey, WebService.Off, origin);
                warnings.Add($"{origin}: the {service.Name} is off; give it a listener that does not require client certificates");
            }
        }
    }

    private static ConfigSetting? FindMode(Dictionary<string, ConfigSetting> settings, string listener, bool usesSasl) =>
        settings.GetValueOrDefault(ConfigLoader.GetListenerPrefix(listener) + Key) ?? (usesSasl ? null : settings.GetValueOrDefault(Key));

    private static string[] GetItems(Dictionary<string, ConfigSetting> settings, string key) =>
        ConfigRules.Items(settings.GetValueOrDefault(key)?.Value ?? "");

    private static string GetVariable(string listener) => Prefix + listener.Replace('-', '_') + Suffix;

    private static ClientAuthMode? Parse(string? value) =>
        value?.ToLowerInvariant() switch
        {
            "none" => ClientAuthMode.None,
            "requested" => ClientAuthMode.Requested,
            "required" => ClientAuthMode.Required,
            _ => null,
        };

    // The parsed listeners are not available yet, because their validation depends on the result.
    private static List<(string Name, bool UsesSasl)> GetTlsListeners(Dictionary<string, ConfigSetting> settings)
    {
        return
        [
            .. from listener in Split("listeners")
            let protocol = Split("listener.security.protocol.map").LastOrDefault(entry => entry[0] == listener[0])?[^1] ?? listener[0]
            where protocol is "SSL" or "SASL_SSL"
            select (listener[0], protocol == "SASL_SSL"),
        ];

        IEnumerable<string[]> Split(string key) =>
            GetItems(settings, key).Select(item => item.ToUpperInvariant().Split(':', StringSplitOptions.TrimEntries));
    }
}
