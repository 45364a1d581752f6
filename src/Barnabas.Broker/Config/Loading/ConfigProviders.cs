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

    private readonly SecretResolver _resolver = new(
        name => environment.FirstOrDefault(variable => variable.Key == name).Value ?? Environment.GetEnvironmentVariable(name),
        ConfigFile.Read,
        ReadText
    );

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
        var subject = $"{setting.Origin}: {setting.Key}: {placeholder.Text}";
        try
        {
            return _resolver.Resolve(Locate(placeholder));
        }
        catch (FormatException error)
        {
            throw new StartupException($"{subject} cannot be resolved: {error.Message}")
            {
                DependsOnHost = error is MissingSecretException,
            };
        }
        catch (StartupException error)
        {
            throw new StartupException($"{subject}: {error.Message}", error.InnerException);
        }
    }

    private SecretLocation Locate(Placeholder placeholder)
    {
        var name = placeholder.Provider;
        var prefix = $"config.providers.{name}.";
        var type = Array.IndexOf(Items("config.providers"), name) < 0 ? null : Find(prefix + "class");
        return type switch
        {
            null => throw new FormatException(
                $"there is no provider named '{name}'; add config.providers={name} and {prefix}class={SuggestProviderClass(name)}"
            ),
            EnvironmentClass or "io.strimzi.kafka.EnvVarConfigProvider" => FromEnvironment(placeholder, prefix),
            FileClass => new SecretLocation.Entry(GetAllowedPath(placeholder, prefix), placeholder.Key),
            DirectoryClass => FromDirectory(placeholder, prefix),
            _ => throw new FormatException(
                $"{prefix}class is {type}, a Java plugin that Barnabas cannot load; use "
                    + $"{EnvironmentClass}, FileConfigProvider or DirectoryConfigProvider"
            ),
        };
    }

    private SecretLocation.Variable FromEnvironment(Placeholder placeholder, string prefix)
    {
        if (placeholder.Path.Trim().Length > 0)
        {
            throw new FormatException($"an environment variable has no path; write ${{{placeholder.Provider}:NAME}}");
        }

        CheckHasAllowList(prefix + "param.allowlist.pattern");
        if (Find(prefix + "param.allowlist.pattern") is { } pattern && pattern != ".*" && !IsMatch(placeholder, pattern, prefix))
        {
            throw new FormatException($"{prefix}param.allowlist.pattern does not allow it");
        }

        return new(placeholder.Key);
    }

    private static bool IsMatch(Placeholder placeholder, string pattern, string prefix)
    {
        try
        {
            return new JavaRegex(pattern, TimeSpan.FromSeconds(1)).Matches(placeholder.Key);
        }
        catch (Exception exception) when (exception is ArgumentException or RegexMatchTimeoutException)
        {
            throw new FormatException($"{prefix}param.allowlist.pattern is not a supported regular expression");
        }
    }

    private SecretLocation.Content FromDirectory(Placeholder placeholder, string prefix)
    {
        var folder = GetAllowedPath(placeholder, prefix);
        // The key must be a plain file name, so that it cannot escape the directory.
        var file = Path.Join(folder, placeholder.Key);
        if (placeholder.Key.Length == 0 || Path.GetFileName(placeholder.Key) != placeholder.Key || !File.Exists(file))
        {
            throw new MissingSecretException($"{folder} has no file '{placeholder.Key}'");
        }

        return new(file);
    }

    private static string ReadText(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new MissingSecretException($"{file} cannot be read: {exception.Message}");
        }
    }

    private string GetAllowedPath(Placeholder placeholder, string prefix)
    {
        if (placeholder.Path.Length == 0)
        {
            throw new FormatException($"the path is missing; write ${{{placeholder.Provider}:PATH:KEY}}");
        }

        CheckHasAllowList(prefix + "param.allowed.paths");
        var path = Path.GetFullPath(placeholder.Path);
        var allowed = Items(prefix + "param.allowed.paths");
        return allowed.Length == 0 || allowed.Any(root => IsUnder(path, Path.GetFullPath(root)))
            ? path
            : throw new FormatException($"{prefix}param.allowed.paths does not allow it");
    }

    private void CheckHasAllowList(string key)
    {
        if (RequiresAllowList && Items(key).Length == 0)
        {
            throw new FormatException($"a dynamic setting can use only a restricted provider; set {key} on every broker");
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
}
