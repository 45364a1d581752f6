using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.App.Start.FirstStart;

/// <summary>The keys, variables and files that an operator has provided, but that have no effect. Immutable.</summary>
internal sealed class IgnoredInput(ConfigInputs inputs, BrokerConfig config)
{
    private readonly List<ConfigSetting> _settings = ReadUnknown(inputs, config);

    /// <summary>Returns the setting of an unknown key, or null.</summary>
    public ConfigSetting? Find(string key) => _settings.Find(setting => setting.Key == key);

    /// <summary>Returns a setting whose key is a misspelling of one of these, or null.</summary>
    public ConfigSetting? FindMisspelled(params string[] keys) =>
        _settings.Find(setting => UnknownKey.Nearest(setting.Key) is { } nearest && keys.Contains(nearest));

    /// <summary>Describes a setting that names a data directory in vain, or returns null.</summary>
    public string? FindDirectory(Action<string> warn)
    {
        var unused = _settings.Where(setting =>
            config.GetOrigin("log.dirs") == SingleNodeProfile.Origin
            && (setting.Key is "data.dir" or "data.dirs" or "volume.dir" || UnknownKey.Nearest(setting.Key) is "log.dirs" or "log.dir")
            && !Mount.IsWithin(config.LogDirs[0], Path.GetFullPath(setting.Value))
        );
        foreach (var setting in unused.DistinctBy(each => each.Key))
        {
            var text = $"{setting.Origin}: '{setting.Key}' is not a key, so the data directory is {config.LogDirs[0]}; name it in log.dirs";

            // KAFKA_LOGS_DIR may name the directory for a broker's log messages.
            if (setting.Key != "logs.dir")
            {
                return text;
            }

            warn(text);
        }

        return null;
    }

    /// <summary>Describes a configuration file that is mounted for Bitnami's image, or returns null.</summary>
    public string? FindFile()
    {
        if (inputs.File is not null || inputs.FindVariable(ContainerProfile.HostVariable) is null)
        {
            return null;
        }

        string[] folders = [inputs.FindVariable("KAFKA_MOUNTED_CONF_DIR") ?? "/bitnami/kafka/config", "/opt/bitnami/kafka/config"];
        return folders.Select(folder => Path.Join(folder, "server.properties")).FirstOrDefault(File.Exists) is { } file
            ? $"{file} is not read, so its quorum, directories and security do not apply; mount it at /mnt/shared/config/server.properties"
            : null;
    }

    private static List<ConfigSetting> ReadUnknown(ConfigInputs inputs, BrokerConfig config)
    {
        List<ConfigSetting> settings = [.. config.Static.Values];
        foreach (var (variable, value) in inputs.Environment)
        {
            if (KafkaEnvironment.GetKey(variable, value) is { } key)
            {
                settings.Insert(0, new(key, value, ConfigLoader.EnvironmentOriginPrefix + variable));
            }
        }

        return settings.FindAll(setting => !ConfigLoader.IsKnown(setting.Key) && !string.IsNullOrWhiteSpace(setting.Value));
    }
}
