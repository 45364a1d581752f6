using Barnabas.Broker.Config.Security;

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

    /// <summary>Sets the key of each TLS listener. A variable never weakens what a key demands.</summary>
    public static void Apply(ConfigInputs inputs, Dictionary<string, ConfigSetting> settings, ConfigLoader.Diagnostics diagnostics)
    {
        if (!inputs.Environment.Any(each => Contains(each.Key) || KafkaEnvironment.IsBitnami(each.Key)))
        {
            return;
        }

        var listeners = GetTlsListeners(settings);
        foreach (var (name, usesSasl) in listeners)
        {
            var key = ConfigLoader.GetListenerPrefix(name) + Key;
            var configured = settings.GetValueOrDefault(key) ?? (usesSasl ? null : settings.GetValueOrDefault(Key));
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
            else if (Parse(value) is not { } mode)
            {
                diagnostics.AddError(origin, $"'{value}' is not valid for listener {name}; use required, requested or none");
            }
            else if (mode > (Parse(configured?.Value) ?? ClientAuthMode.None))
            {
                settings[key] = new ConfigSetting(key, value.ToLowerInvariant(), origin);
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
            ConfigRules
                .Items(settings.GetValueOrDefault(key)?.Value ?? "")
                .Select(item => item.ToUpperInvariant().Split(':', StringSplitOptions.TrimEntries));
    }
}
