using System.Text.RegularExpressions;
using Barnabas.Base.Text;
using Barnabas.Broker.Config.Regexes;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Resolves <c>${provider:path:key}</c> placeholders with the providers declared in <c>config.providers</c> (KIP-297, KIP-421). Owned by
/// the call that loads the configuration.
/// </summary>
/// <param name="settings">All startup settings, unresolved.</param>
/// <param name="environment">The variables that the <c>env</c> provider reads.</param>
public sealed class ConfigProviders(
    IReadOnlyDictionary<string, ConfigSetting> settings,
    IEnumerable<KeyValuePair<string, string>> environment
)
{
    private const string Package = "org.apache.kafka.common.config.provider.";
    private const string EnvironmentClass = Package + "EnvVarConfigProvider";
    private const string FileClass = Package + "FileConfigProvider";
    private const string DirectoryClass = Package + "DirectoryConfigProvider";

    private readonly Dictionary<string, Dictionary<string, string>> _files = new(StringComparer.Ordinal);

    /// <summary>
    /// Whether a provider must restrict its paths or variables. Settings from a request could otherwise read any secret of the host.
    /// </summary>
    public bool RequiresAllowList { get; init; }

    /// <summary>Returns the setting with its placeholders resolved.</summary>
    /// <exception cref="StartupException">A placeholder cannot be resolved. The message never contains a resolved value.</exception>
    public ConfigSetting Resolve(ConfigSetting setting)
    {
        if (!Placeholders.HasAny(setting.Value))
        {
            return setting;
        }

        var value = Placeholders.Replace(setting.Value, placeholder => GetValue(setting, placeholder));
        return setting with { Value = value.Trim(), UnresolvedValue = setting.Value };
    }

    private string GetValue(ConfigSetting setting, Placeholder placeholder)
    {
        var name = placeholder.Provider;
        var prefix = $"config.providers.{name}.";
        var type = Array.IndexOf(Items("config.providers"), name) < 0 ? null : Find(prefix + "class");
        var value = type switch
        {
            null => throw Unresolved(
                setting,
                placeholder,
                $"there is no provider named '{name}'; add config.providers={name} and " + $"{prefix}class={SuggestProviderClass(name)}"
            ),
            EnvironmentClass or "io.strimzi.kafka.EnvVarConfigProvider" => FromEnvironment(setting, placeholder, prefix),
            FileClass => FromFile(setting, placeholder, prefix),
            DirectoryClass => FromDirectory(setting, placeholder, prefix),
            _ => throw Unresolved(
                setting,
                placeholder,
                $"{prefix}class is {type}, a Java plugin that Barnabas cannot load; use "
                    + $"{EnvironmentClass}, FileConfigProvider or DirectoryConfigProvider"
            ),
        };
        return value;
    }

    private string FromEnvironment(ConfigSetting setting, Placeholder placeholder, string prefix)
    {
        if (placeholder.Path.Trim().Length > 0)
        {
            throw Unresolved(setting, placeholder, $"an environment variable has no path; write ${{{placeholder.Provider}:NAME}}");
        }

        CheckHasAllowList(setting, placeholder, prefix + "param.allowlist.pattern");
        if (Find(prefix + "param.allowlist.pattern") is { } pattern && pattern != ".*" && !IsMatch(setting, placeholder, pattern, prefix))
        {
            throw Unresolved(setting, placeholder, $"{prefix}param.allowlist.pattern does not allow it");
        }

        foreach (var (variable, value) in environment)
        {
            if (variable == placeholder.Key)
            {
                return value;
            }
        }

        return Environment.GetEnvironmentVariable(placeholder.Key)
            ?? throw NotFound(setting, placeholder, $"the environment variable {placeholder.Key} is not set");
    }

    private static bool IsMatch(ConfigSetting setting, Placeholder placeholder, string pattern, string prefix)
    {
        try
        {
            return new JavaRegex(pattern, TimeSpan.FromSeconds(1)).Matches(placeholder.Key);
        }
        catch (Exception exception) when (exception is ArgumentException or RegexMatchTimeoutException)
        {
            throw Unresolved(setting, placeholder, $"{prefix}param.allowlist.pattern is not a supported regular expression");
        }
    }

    private string FromFile(ConfigSetting setting, Placeholder placeholder, string prefix)
    {
        var path = GetAllowedPath(setting, placeholder, prefix);
        if (!_files.TryGetValue(path, out var values))
        {
            values = new Dictionary<string, string>(StringComparer.Ordinal);
            foreach (var entry in PropertiesFile.Read(path, $"{setting.Origin}: {setting.Key}: {placeholder.Text}: "))
            {
                values[entry.Key] = entry.Value;
            }

            _files[path] = values;
        }

        return values.GetValueOrDefault(placeholder.Key) ?? throw NotFound(setting, placeholder, $"{path} has no key '{placeholder.Key}'");
    }

    private string FromDirectory(ConfigSetting setting, Placeholder placeholder, string prefix)
    {
        var folder = GetAllowedPath(setting, placeholder, prefix);
        // The key must be a plain file name, so that it cannot escape the directory.
        var file = Path.Join(folder, placeholder.Key);
        if (placeholder.Key.Length == 0 || Path.GetFileName(placeholder.Key) != placeholder.Key || !File.Exists(file))
        {
            throw NotFound(setting, placeholder, $"{folder} has no file '{placeholder.Key}'");
        }

        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw NotFound(setting, placeholder, $"{file} cannot be read: {exception.Message}");
        }
    }

    private string GetAllowedPath(ConfigSetting setting, Placeholder placeholder, string prefix)
    {
        if (placeholder.Path.Length == 0)
        {
            throw Unresolved(setting, placeholder, $"the path is missing; write ${{{placeholder.Provider}:PATH:KEY}}");
        }

        CheckHasAllowList(setting, placeholder, prefix + "param.allowed.paths");
        var path = Path.GetFullPath(placeholder.Path);
        var allowed = Items(prefix + "param.allowed.paths");
        return allowed.Length == 0 || allowed.Any(root => IsUnder(path, Path.GetFullPath(root)))
            ? path
            : throw Unresolved(setting, placeholder, $"{prefix}param.allowed.paths does not allow it");
    }

    private void CheckHasAllowList(ConfigSetting setting, Placeholder placeholder, string key)
    {
        if (RequiresAllowList && Items(key).Length == 0)
        {
            throw Unresolved(setting, placeholder, $"a dynamic setting can use only a restricted provider; set {key} on every broker");
        }
    }

    private static bool IsUnder(string path, string root) =>
        path == root || path.StartsWith(Path.TrimEndingDirectorySeparator(root) + Path.DirectorySeparatorChar, StringComparison.Ordinal);

    private string? Find(string key) => settings.TryGetValue(key, out var setting) ? setting.Value.Trim() : null;

    private string[] Items(string key) => ConfigRules.Items(Find(key) ?? "");

    private static string SuggestProviderClass(string provider) =>
        provider.Contains("file", StringComparison.OrdinalIgnoreCase) ? FileClass
        : provider.Contains("dir", StringComparison.OrdinalIgnoreCase) ? DirectoryClass
        : EnvironmentClass;

    private static StartupException NotFound(ConfigSetting setting, Placeholder placeholder, string reason) =>
        new(Unresolved(setting, placeholder, reason).Message) { DependsOnHost = true };

    private static StartupException Unresolved(ConfigSetting setting, Placeholder placeholder, string reason) =>
        new($"{setting.Origin}: {setting.Key}: {placeholder.Text} cannot be resolved: {reason}");
}
