using System.Globalization;
using Barnabas.Base.Text;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Loads the startup configuration. In increasing order of precedence: the single-node profile or a file, the environment, flags.
/// Stateless.
/// </summary>
public static class ConfigLoader
{
    /// <summary>The prefix of per-listener keys, which is followed by the lower-case listener name and a dot.</summary>
    internal const string ListenerPrefix = "listener.name.";

    /// <summary>The prefix of the origin of a setting that comes from an environment variable.</summary>
    internal const string EnvironmentOriginPrefix = "environment variable ";

    private static readonly string[] PluginPrefixes = ["rlmm.config.", "rsm.config.", "config.providers.", "metrics.jmx."];

    /// <summary>Loads and validates the configuration.</summary>
    /// <param name="inputs">The file, environment and flags.</param>
    /// <param name="warn">Called with a message for each warning.</param>
    /// <exception cref="StartupException">The configuration is invalid. The message has one line per error.</exception>
    public static BrokerConfig Load(ConfigInputs inputs, Action<string>? warn = null)
    {
        var settings = new Dictionary<string, ConfigSetting>(StringComparer.Ordinal);
        var diagnostics = new Diagnostics(inputs.IsStrict, inputs.Review);
        if (inputs.File is not null)
        {
            ReadFile(inputs.File, settings);
        }

        inputs.Review?.Settings = settings;
        try
        {
            foreach (var (key, value) in KafkaEnvironment.JavaOptions(inputs.Environment))
            {
                settings[key] = new ConfigSetting(key, value, EnvironmentOriginPrefix + "KAFKA_OPTS");
            }
        }
        catch (StartupException exception)
        {
            diagnostics.Errors.Add(exception);
        }

        ReadEnvironment(inputs.Environment, settings, diagnostics);
        var unreadSecrets = ImageSecrets.Apply(inputs.Environment, settings);
        foreach (var (key, value) in inputs.Flags)
        {
            settings[key.Trim()] = new ConfigSetting(key.Trim(), value, "--config");
        }

        ContainerProfile.Apply(inputs, settings);
        StartFlags.Apply(inputs, settings);
        ContainerVolumes.Apply(inputs, settings, diagnostics.Warnings);
        ValidateAll(settings, new ConfigProviders(settings, inputs.Environment), diagnostics);
        KeyAliases.Apply(settings);
        if (inputs.Listen is not null)
        {
            StartFlags.Listen(inputs.Listen, settings, diagnostics, inputs.User is not null);
        }

        if (inputs.File is null)
        {
            SingleNodeProfile.AddAll(settings);
            if (inputs.HasConsole)
            {
                foreach (var service in WebService.All)
                {
                    SingleNodeProfile.AddWebService(settings, inputs, service);
                }
            }
        }
        else
        {
            SingleNodeProfile.AddRequired(settings);
        }

        if (inputs.MemoryBytes is { } memoryBytes)
        {
            MemoryProfile.Apply(settings, memoryBytes);
        }

        BitnamiClientAuth.Apply(inputs, settings, diagnostics);
        var config = Create(settings, KafkaEnvironment.NewClusterId(inputs.Environment), inputs.Review);
        StartFlags.Check(inputs, config);

        // An unreadable secret is only a warning without TLS: such a node often has the same environment as other nodes, but not the volume
        // with the secrets.
        var usesTls =
            unreadSecrets.Count > 0
            && (config.Listeners.Any(listener => listener.UsesTls) || ListenerReader.GetControllerListener(config).UsesTls);
        diagnostics.Errors.AddRange(usesTls ? unreadSecrets.Select(problem => new StartupException(problem) { DependsOnHost = true }) : []);
        diagnostics.Warnings.AddRange(usesTls ? [] : unreadSecrets);
        diagnostics.ThrowIfErrors();

        ClientCertificates.WarnAboutExemptListeners(config, diagnostics.Warnings);
        diagnostics.Warnings.AddRange(SecretFiles.Find(inputs.File, settings));
        diagnostics.Warnings.ForEach(warning => warn?.Invoke(warning));
        return config;
    }

    /// <summary>Returns whether a name is a declared broker key, possibly with a listener prefix, or belongs to a plugin.</summary>
    public static bool IsKnown(string name) =>
        Find(name) is not null
        || SafetyCriticalKeys.Find(name) is not null
        || PluginPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Returns the prefix of a listener's keys.</summary>
    internal static string GetListenerPrefix(string listener) => $"{ListenerPrefix}{listener.ToLowerInvariant()}.";

    /// <summary>Returns whether a key's value must never be shown.</summary>
    public static bool IsSecret(string name) => Find(name) is { IsSensitive: true };

    /// <summary>
    /// Replaces the text values in a message that came from a provider, and so may be secrets, with their placeholders. Numbers are not
    /// secrets.
    /// </summary>
    internal static string HideResolvedValues(string message, IEnumerable<ConfigSetting> settings)
    {
        foreach (var setting in settings)
        {
            var isText = Find(setting.Key) is { Type: ConfigType.String or ConfigType.List or ConfigType.Class };
            if (
                setting is { UnresolvedValue: not null, Value.Length: > 3 }
                && isText
                && message.StartsWith(setting.Origin, StringComparison.Ordinal)
            )
            {
                message = message.Replace(setting.Value, setting.UnresolvedValue, StringComparison.OrdinalIgnoreCase);
            }
        }

        return message;
    }

    /// <summary>Returns the declaration of a key, ignoring listener and SASL mechanism prefixes, or null if the key is unknown.</summary>
    internal static ConfigKey? Find(string name)
    {
        if (ConfigTable.Broker.TryFind(name, out var key))
        {
            return key;
        }

        var remainder = name.StartsWith(ListenerPrefix, StringComparison.Ordinal) ? name[ListenerPrefix.Length..] : "";
        for (var skipped = 0; skipped < 2; skipped++)
        {
            var dot = remainder.IndexOf('.');
            remainder = dot < 0 ? "" : remainder[(dot + 1)..];
            if (ConfigTable.Broker.TryFind(remainder, out key))
            {
                return key;
            }
        }

        return null;
    }

    private static void ReadFile(string file, Dictionary<string, ConfigSetting> settings)
    {
        if (Directory.Exists(file))
        {
            throw new StartupException($"{file} is a directory; specify a properties file, or use --data {file} to store the data there");
        }

        if (!File.Exists(file))
        {
            throw new StartupException(
                IsAddress(file)
                    ? $"file {file} does not exist; to listen on that address, use --listen {file}"
                    : $"{file} does not exist; specify a properties file, or omit it to use the single-node defaults"
            );
        }

        var entries = ConfigFile.Read(file);
        foreach (var entry in entries)
        {
            settings[entry.Key] = new ConfigSetting(entry.Key, entry.Value, $"{file}, line {entry.Line}");
        }

        if (
            entries.Count > 0
            && !entries.Exists(entry => IsKnown(entry.Key) || UnknownKey.Diagnose(entry.Key, entry.Value).IsLikelyMistake)
        )
        {
            throw new StartupException(
                $"{file} is not a broker properties file: it contains no known key; specify a text file with lines like log.dirs=/data"
            );
        }
    }

    private static bool IsAddress(string text) =>
        HostAndPort.TryParse(text, out _) || ushort.TryParse(text, CultureInfo.InvariantCulture, out _);

    private static void ReadEnvironment(
        IEnumerable<KeyValuePair<string, string>> environment,
        Dictionary<string, ConfigSetting> settings,
        Diagnostics diagnostics
    )
    {
        var unrelatedVariables = new List<string>();
        var bitnami = new List<string>();
        foreach (var (variable, value) in environment)
        {
            if (KafkaEnvironment.GetKey(variable, value) is not { } key)
            {
                continue;
            }

            var origin = EnvironmentOriginPrefix + variable;
            var unknown = IsKnown(key) ? default : UnknownKey.Diagnose(key, value);
            if (unknown.Message is null)
            {
                var isBitnami = KafkaEnvironment.IsBitnami(variable);
                // A KAFKA_ variable takes precedence over Bitnami's KAFKA_CFG_ variable for the same key, regardless of their order.
                var isAlreadySet =
                    settings.TryGetValue(key, out var existing)
                    && existing.Origin.StartsWith(EnvironmentOriginPrefix, StringComparison.Ordinal);
                if (!isBitnami || !isAlreadySet)
                {
                    settings[key] = new ConfigSetting(key, value, origin);
                }

                if (isBitnami)
                {
                    bitnami.Add(variable);
                }
            }
            else if (unknown.IsLikelyMistake)
            {
                diagnostics.Add(origin, unknown);
            }
            else
            {
                unrelatedVariables.Add(variable);
            }
        }

        if (unrelatedVariables.Count > 0)
        {
            unrelatedVariables.Sort(StringComparer.Ordinal);
            diagnostics.Warnings.Add(
                $"these environment variables match no configuration key and have no effect: {string.Join(", ", unrelatedVariables)}"
            );
        }

        if (bitnami.Count > 0)
        {
            bitnami.Sort(StringComparer.Ordinal);
            diagnostics.Warnings.Add(
                "these environment variables use Bitnami's KAFKA_CFG_ prefix, which is accepted; the standard prefix is KAFKA_: "
                    + string.Join(", ", bitnami)
            );
        }
    }

    private static void ValidateAll(Dictionary<string, ConfigSetting> settings, ConfigProviders providers, Diagnostics diagnostics)
    {
        foreach (var (name, setting) in settings.ToList())
        {
            var problems = diagnostics.Errors.Count;
            if (Find(name) is { } key)
            {
                Validate(key, setting with { Value = setting.Value.Trim() }, settings, providers, diagnostics);
                if (diagnostics.Errors.Count > problems)
                {
                    diagnostics.Review?.Discard(name, key);
                }
            }
            else if (
                !name.Contains('.')
                && setting.Origin.Contains(", line ", StringComparison.Ordinal)
                && UnknownKey.Diagnose(name, setting.Value) is { IsLikelyMistake: false } stray
            )
            {
                // The line may be a part of a password or a private key whose previous line lacks a backslash, so it is not quoted.
                diagnostics.Add(
                    setting.Origin,
                    stray with
                    {
                        Message = "an unknown key has no effect; if the line continues a value, end the previous line with a backslash",
                    }
                );
            }
            else if (!IsKnown(name))
            {
                diagnostics.Add(setting.Origin, UnknownKey.Diagnose(name, setting.Value));
            }

            // This must follow the validation above, which resolves placeholders.
            if (diagnostics.Errors.Count == problems && SafetyCriticalKeys.Validate(name, settings[name].Value) is { } unprotected)
            {
                diagnostics.AddError(setting.Origin, unprotected);
            }
        }

        diagnostics.ThrowIfErrors();
        diagnostics.Review?.EndValues();
    }

    private static void Validate(
        ConfigKey key,
        ConfigSetting setting,
        Dictionary<string, ConfigSetting> settings,
        ConfigProviders providers,
        Diagnostics diagnostics
    )
    {
        try
        {
            setting = providers.Resolve(setting);
        }
        catch (StartupException exception)
        {
            diagnostics.Errors.Add(exception);
            return;
        }

        settings[setting.Key] = setting;
        if (!key.IsSensitive && Placeholders.FindUnresolved(setting.Value) is { } unresolved)
        {
            diagnostics.AddError(
                setting.Origin,
                setting.UnresolvedValue is null
                    ? $"{setting.Key}: unresolved placeholder {unresolved}; write the value, or use ${{env:NAME}} with config.providers=env"
                    : $"{setting.Key}: the value of {setting.UnresolvedValue} contains another placeholder; "
                        + $"nested placeholders are not resolved"
            );
        }
        else if (key.Type == ConfigType.List && ListValues.HasEmptyItem(setting.Value))
        {
            diagnostics.AddError(setting.Origin, $"{setting.Key} has an empty item; remove the extra comma");
        }
        else if ((PathValues.Validate(setting.Key, setting.Value) ?? ConfigRules.Validate(key, setting.Value)) is { } problem)
        {
            diagnostics.AddError(
                setting.Origin,
                setting.UnresolvedValue is null
                    ? problem
                    : $"{setting.Key}: the value of {setting.UnresolvedValue} is not a valid {key.Type.ToString().ToLowerInvariant()}"
                        + (key.ValidValues.Length > 0 ? $" in {key.ValidValues}" : "")
            );
        }
    }

    private static BrokerConfig Create(Dictionary<string, ConfigSetting> settings, string? newClusterId, ConfigReview? review)
    {
        try
        {
            return new BrokerConfig(settings, review) { NewClusterId = newClusterId };
        }
        catch (StartupException exception) when (settings.Values.Any(setting => setting.UnresolvedValue is not null))
        {
            throw new StartupException(HideResolvedValues(exception.Message, settings.Values)) { DependsOnHost = exception.DependsOnHost };
        }
    }

    /// <summary>Collects errors and warnings. Owned by the call that loads the configuration.</summary>
    internal sealed class Diagnostics(bool isStrict, ConfigReview? review)
    {
        public ConfigReview? Review => review;

        public List<string> Warnings { get; } = [];

        public List<StartupException> Errors { get; } = review?.Errors ?? [];

        public void AddError(string origin, string problem) => Errors.Add(new StartupException($"{origin}: {problem}"));

        public void Add(string origin, UnknownKey unknown)
        {
            if (unknown.IsFatal || isStrict)
            {
                AddError(origin, unknown.Message);
            }
            else
            {
                Warnings.Add($"{origin}: {unknown.Message}");
            }
        }

        public void ThrowIfErrors()
        {
            if (Errors.Count > 0 && review is null)
            {
                throw new StartupException(string.Join('\n', Errors.Select(error => error.Message)));
            }
        }
    }
}
