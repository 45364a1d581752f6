using Barnabas.Log.Directories;

namespace Barnabas.Broker.Config;

/// <summary>Reads and validates the broker's settings for tiered storage. Stateless.</summary>
internal static class TierSettings
{
    public const string EnableKey = "remote.log.storage.system.enable",
        RootKey = "rsm.config.storage.root",
        PrefixKey = "rsm.config.key.prefix",
        CachePathKey = "rsm.config.fetch.chunk.cache.path";

    private const string BackendKey = "rsm.config.storage.backend.class",
        ManagerKey = "remote.log.storage.manager.class.name",
        AivenManager = "io.aiven.kafka.tieredstorage.RemoteStorageManager";

    private static readonly string[] FixedKeys =
    [
        "remote.log.metadata.manager.class.name",
        "remote.log.metadata.manager.impl.prefix",
        "remote.log.storage.manager.impl.prefix",
    ];

    private static readonly string[] UnsupportedSwitches = ["rsm.config.compression.enabled", "rsm.config.encryption.enabled"];

    public static bool IsEnabled(BrokerConfig config) => config.Boolean(EnableKey);

    /// <summary>Returns what prevents a broker from using its tier, or null. A dedicated controller needs only the switch.</summary>
    public static ConfigConflict? Validate(BrokerConfig config) =>
        IsEnabled(config) && config.HasBroker
            ? ValidatePlugins(config) ?? ValidatePrefix(config) ?? ValidateStore(config) ?? ValidateIgnoredKeys(config)
            : null;

    /// <summary>Returns the plugin keys that have no effect, which may be misspelled.</summary>
    public static IEnumerable<string> ListIgnoredKeys(BrokerConfig config) =>
        config
            .Static.Keys.Where(key => key.Split('.') is ["rsm" or "rlmm", "config", ..] && ConfigTable.Broker.Find(key) is null)
            .Except([.. UnsupportedSwitches, BackendKey])
            .Order(StringComparer.Ordinal);

    private static ConfigConflict? ValidatePlugins(BrokerConfig config)
    {
        var foreign = config.Text(ManagerKey) is null or AivenManager
            ? Array.Find(FixedKeys, key => config.Text(key) != ConfigTable.Broker.Find(key)!.Default)
            : ManagerKey;
        if (foreign is not null)
        {
            return new(
                [foreign],
                $"{foreign} is {config.Text(foreign)}, but Barnabas loads no plugins and cannot read what they have stored; "
                    + "remove the setting if no topic is tiered yet"
            );
        }

        return
            Array.Find(UnsupportedSwitches, key => config.Find(key) is { } value && !(bool.TryParse(value, out var isOn) && !isOn))
                is { } enabled
            ? new(
                [enabled],
                $"{enabled} must be false, but is '{config.Find(enabled)}'. "
                    + "Barnabas stores segments unchanged; let the storage encrypt them"
            )
            : null;
    }

    private static ConfigConflict? ValidatePrefix(BrokerConfig config)
    {
        var prefix = config.Text(PrefixKey)!;
        return
            prefix.Length <= 200
            && prefix.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '/')
            && !prefix.Split('/').SkipLast(1).Any(part => part is "" or "." or "..")
            ? null
            : new([PrefixKey], $"{PrefixKey} must be a relative path such as production/, with at most 200 of a-z, A-Z, 0-9 and ._-/");
    }

    private static ConfigConflict? ValidateIgnoredKeys(BrokerConfig config) =>
        ListIgnoredKeys(config)
            .FirstOrDefault(key =>
                key.Split('.') is ["rsm", "config", .. var words]
                && words.Any(word => word is "sse" or "kms" or "encryption" or "credentials" or "role" or "token")
            )
            is { } ignored
            ? new(
                [ignored],
                $"Barnabas does not support the security setting {ignored}; remove it, and use the bucket's default encryption "
                    + $"or {BucketSettings.CredentialsKey}=aws"
            )
            : null;

    private static ConfigConflict? ValidateStore(BrokerConfig config)
    {
        var bucket = BucketSettings.Find(config);
        var root = config.Text(RootKey);
        if (
            config.Find(BackendKey)?.Trim() is { } backend
            && backend.Split('.')[^1] != (bucket is null ? "FileSystemStorage" : "S3Storage")
        )
        {
            return new(
                [BackendKey],
                $"{BackendKey} is {backend}, but Barnabas supports only S3Storage with a bucket name, "
                    + "and FileSystemStorage with a root"
            );
        }

        if (bucket is not null)
        {
            return root is not null
                ? new([RootKey, BucketSettings.NameKey], $"{RootKey} and {BucketSettings.NameKey} each select a store; remove one of them")
                : bucket.Validate() ?? ValidateOutsideLogs(config, CachePathKey, "");
        }

        return root is null
                ? new([EnableKey], $"{EnableKey} is true, but no store is configured; set {BucketSettings.NameKey} or {RootKey}")
            : root.Contains("://", StringComparison.Ordinal)
                ? new([RootKey], $"{RootKey} is a URL, but must be a directory; for a bucket, use {BucketSettings.NameKey} instead")
            : ValidateOutsideLogs(config, RootKey, config.Text(PrefixKey)!) ?? ValidateLogsOutside(config, DirectoryPath.Normalize(root));
    }

    private static ConfigConflict? ValidateLogsOutside(BrokerConfig config, string root) =>
        root.TrimEnd(Path.DirectorySeparatorChar) + Path.DirectorySeparatorChar is var folder
        && config.LogDirs.Append(config.MetadataLogDir).FirstOrDefault(logs => logs.StartsWith(folder, StringComparison.Ordinal))
            is { } inner
            ? new([RootKey], $"{RootKey} is {root}, which contains the log directory {inner}; give the store a separate directory")
            : null;

    private static ConfigConflict? ValidateOutsideLogs(BrokerConfig config, string key, string prefix) =>
        config.Text(key) is { } directory
        && DirectoryPath.Normalize(directory) + Path.DirectorySeparatorChar + prefix is var path
        && config
            .LogDirs.Append(config.MetadataLogDir)
            .FirstOrDefault(logs => path.StartsWith(logs + Path.DirectorySeparatorChar, StringComparison.Ordinal))
            is { } outer
            ? new([key], $"{key} puts files in {path}, inside the log directory {outer}; choose a path outside it")
            : null;
}
