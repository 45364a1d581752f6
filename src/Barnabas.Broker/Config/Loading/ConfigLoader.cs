using System.Globalization;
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
    internal const string FromEnvironment = "environment variable ";

    private static readonly string[] OpenPrefixes = ["rlmm.config.", "rsm.config.", "config.providers.", "metrics.jmx."];

    /// <summary>Loads and validates the configuration.</summary>
    /// <param name="inputs">The file, environment and flags.</param>
    /// <param name="warn">Called with a message for each warning.</param>
    /// <exception cref="StartupException">The configuration is invalid. The message has one line per error.</exception>
    public static BrokerConfig Load(ConfigInputs inputs, Action<string>? warn = null)
    {
        var settings = new Dictionary<string, ConfigSetting>(StringComparer.Ordinal);
        var notes = new Notes(inputs.IsStrict);
        if (inputs.File is not null)
        {
            ReadFile(inputs.File, settings);
        }

        foreach (var (key, value) in KafkaEnvironment.JavaOptions(inputs.Environment))
        {
            settings[key] = new ConfigSetting(key, value, FromEnvironment + "KAFKA_OPTS");
        }

        ReadEnvironment(inputs.Environment, settings, notes);
        var unreadSecrets = ImageSecrets.Apply(inputs.Environment, settings);
        foreach (var (key, value) in inputs.Flags)
        {
            settings[key.Trim()] = new ConfigSetting(key.Trim(), value, "--config");
        }

        StartFlags.Apply(inputs, settings);
        CheckAll(settings, new ConfigProviders(settings, inputs.Environment), notes);
        KeyAliases.Apply(settings);
        if (inputs.Listen is not null)
        {
            StartFlags.Listen(inputs.Listen, settings, notes, inputs.User is not null);
        }

        if (inputs.File is null)
        {
            SingleNodeProfile.AddAll(settings);
        }
        else
        {
            SingleNodeProfile.AddRequired(settings);
        }

        var config = Make(settings, KafkaEnvironment.NewClusterId(inputs.Environment));
        StartFlags.Check(inputs, config);

        // Nodes without TLS often share their variables with other nodes, but not the volume with the secrets.
        var usesTls = unreadSecrets.Count > 0
            && (config.Listeners.Any(listener => listener.UsesTls) || ListenerReader.ToControllers(config).UsesTls);
        (usesTls ? notes.Problems : notes.Warnings).AddRange(unreadSecrets);
        notes.ThrowIfRefused();

        ClientCertificates.WarnOfExempt(config, notes.Warnings);
        notes.Warnings.AddRange(SecretFiles.Find(inputs.File, settings));
        notes.Warnings.ForEach(warning => warn?.Invoke(warning));
        return config;
    }

    /// <summary>Returns whether a name is a declared broker key, possibly with a listener prefix, or belongs to a plugin.</summary>
    public static bool IsKnown(string name) => Find(name) is not null || ProtectingKeys.Find(name) is not null
        || OpenPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Returns the prefix of a listener's keys.</summary>
    internal static string PrefixOf(string listener) => $"{ListenerPrefix}{listener.ToLowerInvariant()}.";

    /// <summary>Returns whether a key's value must never be shown.</summary>
    public static bool IsSecret(string name) => Find(name) is { IsSensitive: true };

    /// <summary>Returns the declaration of a key, ignoring listener and SASL mechanism prefixes, or null if the key is unknown.</summary>
    internal static ConfigKey? Find(string name)
    {
        if (ConfigTable.Broker.TryFind(name, out var key))
        {
            return key;
        }

        var rest = name.StartsWith(ListenerPrefix, StringComparison.Ordinal) ? name[ListenerPrefix.Length..] : "";
        for (var skipped = 0; skipped < 2; skipped++)
        {
            var dot = rest.IndexOf('.');
            rest = dot < 0 ? "" : rest[(dot + 1)..];
            if (ConfigTable.Broker.TryFind(rest, out key))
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
            throw new StartupException(IsAddress(file)
                ? $"file {file} does not exist; to listen on that address, use --listen {file}"
                : $"{file} does not exist; specify a properties file, or omit it to use the single-node defaults");
        }

        var entries = PropertiesFile.Read(file);
        foreach (var entry in entries)
        {
            settings[entry.Key] = new ConfigSetting(entry.Key, entry.Value, $"{file}, line {entry.Line}");
        }

        if (entries.Count > 0 && !entries.Exists(entry => IsKnown(entry.Key) || UnknownKey.Judge(entry.Key, entry.Value).IsNear))
        {
            throw new StartupException($"{file} is not a broker properties file: it contains no known key; specify a text file with lines like "
                + "log.dirs=/data");
        }
    }

    private static bool IsAddress(string text) =>
        HostAndPort.TryParse(text, out _) || ushort.TryParse(text, CultureInfo.InvariantCulture, out _);

    private static void ReadEnvironment(
        IEnumerable<KeyValuePair<string, string>> environment, Dictionary<string, ConfigSetting> settings, Notes notes)
    {
        var strangers = new List<string>();
        var bitnami = new List<string>();
        foreach (var (variable, value) in environment)
        {
            if (KafkaEnvironment.KeyOf(variable, value) is not { } key)
            {
                continue;
            }

            var origin = FromEnvironment + variable;
            var unknown = IsKnown(key) ? default : UnknownKey.Judge(key, value);
            if (unknown.Text is null)
            {
                var isBitnami = KafkaEnvironment.IsBitnami(variable);
                // The variable in Kafka's spelling takes precedence over Bitnami's, regardless of their order.
                var isSaid = settings.TryGetValue(key, out var said) && said.Origin.StartsWith(FromEnvironment, StringComparison.Ordinal);
                if (!isBitnami || !isSaid)
                {
                    settings[key] = new ConfigSetting(key, value, origin);
                }

                if (isBitnami)
                {
                    bitnami.Add(variable);
                }
            }
            else if (unknown.IsNear && !KafkaEnvironment.IsStranger(variable))
            {
                notes.Add(origin, unknown);
            }
            else
            {
                strangers.Add(variable);
            }
        }

        if (strangers.Count > 0)
        {
            strangers.Sort(StringComparer.Ordinal);
            notes.Warnings.Add($"these environment variables match no configuration key and have no effect: {string.Join(", ", strangers)}");
        }

        if (bitnami.Count > 0)
        {
            bitnami.Sort(StringComparer.Ordinal);
            notes.Warnings.Add("these environment variables use Bitnami's KAFKA_CFG_ prefix, which is accepted; the standard prefix is KAFKA_: "
                + string.Join(", ", bitnami));
        }
    }

    private static void CheckAll(Dictionary<string, ConfigSetting> settings, ConfigProviders providers, Notes notes)
    {
        foreach (var (name, setting) in settings.ToList())
        {
            var problems = notes.Problems.Count;
            if (Find(name) is { } key)
            {
                Check(key, setting with { Value = setting.Value.Trim() }, settings, providers, notes);
            }
            else if (!IsKnown(name))
            {
                notes.Add(setting.Origin, UnknownKey.Judge(name, setting.Value));
            }

            // This must follow the validation above, which resolves placeholders.
            if (notes.Problems.Count == problems && ProtectingKeys.Problem(name, settings[name].Value) is { } unprotected)
            {
                notes.Refuse(setting.Origin, unprotected);
            }
        }

        notes.ThrowIfRefused();
    }

    private static void Check(
        ConfigKey key, ConfigSetting setting, Dictionary<string, ConfigSetting> settings, ConfigProviders providers, Notes notes)
    {
        try
        {
            setting = providers.Resolve(setting);
        }
        catch (StartupException fault)
        {
            notes.Problems.Add(fault.Message);
            return;
        }

        settings[setting.Key] = setting;
        if (!key.IsSensitive && Placeholders.Unfilled(setting.Value) is { } unfilled)
        {
            notes.Refuse(setting.Origin, setting.Written is null
                ? $"{setting.Key}: unresolved placeholder {unfilled}; write the value, or use ${{env:NAME}} with config.providers=env"
                : $"{setting.Key}: the value of {setting.Written} contains another placeholder; nested placeholders are not resolved");
        }
        else if (key.Type == ConfigType.List && ListValues.HasEmptyItem(setting.Value))
        {
            notes.Refuse(setting.Origin, $"{setting.Key} has an empty item; remove the extra comma");
        }
        else if ((PathValues.Problem(setting.Key, setting.Value) ?? ConfigRules.Problem(key, setting.Value)) is { } problem)
        {
            notes.Refuse(setting.Origin, setting.Written is null ? problem
                : $"{setting.Key}: the value of {setting.Written} is not a valid {key.Type.ToString().ToLowerInvariant()}"
                    + (key.Valid.Length > 0 ? $" in {key.Valid}" : ""));
        }
    }

    private static BrokerConfig Make(Dictionary<string, ConfigSetting> settings, string? newClusterId)
    {
        try
        {
            return new BrokerConfig(settings) { NewClusterId = newClusterId };
        }
        catch (StartupException fault) when (settings.Values.Any(setting => setting.Written is not null))
        {
            // The message may contain a secret from a provider, so text values are replaced by their placeholders. Numbers are not secrets.
            var message = fault.Message;
            foreach (var setting in settings.Values)
            {
                var isText = Find(setting.Key) is { Type: ConfigType.String or ConfigType.List or ConfigType.Class };
                if (setting is { Written: not null, Value.Length: > 3 } && isText && message.StartsWith(setting.Origin, StringComparison.Ordinal))
                {
                    message = message.Replace(setting.Value, setting.Written, StringComparison.OrdinalIgnoreCase);
                }
            }

            throw new StartupException(message);
        }
    }

    /// <summary>Collects errors and warnings. Owned by the call that loads the configuration.</summary>
    internal sealed class Notes(bool isStrict)
    {
        public List<string> Warnings { get; } = [];

        public List<string> Problems { get; } = [];

        public void Refuse(string origin, string problem) => Problems.Add($"{origin}: {problem}");

        public void Add(string origin, UnknownKey unknown) =>
            (unknown.IsRefused || isStrict ? Problems : Warnings).Add($"{origin}: {unknown.Text}");

        public void ThrowIfRefused()
        {
            if (Problems.Count > 0)
            {
                throw new StartupException(string.Join('\n', Problems));
            }
        }
    }
}
