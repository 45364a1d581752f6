using Barnabas.Base.Text;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>Finds world-readable files that contain secrets. Stateless.</summary>
internal static class SecretFiles
{
    /// <summary>Returns a warning for each such file.</summary>
    /// <param name="file">The properties file, or null.</param>
    /// <param name="settings">The static settings.</param>
    public static IEnumerable<string> Find(string? file, IReadOnlyDictionary<string, ConfigSetting> settings)
    {
        if (OperatingSystem.IsWindows())
        {
            yield break;
        }

        if (
            file is not null
            && settings.Values.Any(setting =>
                setting.UnresolvedValue is null && HasSecret(setting) && setting.Origin.StartsWith(file + ",", StringComparison.Ordinal)
            )
            && IsWorldReadable(file)
        )
        {
            yield return FormatWarning(file);
        }

        if (
            settings.TryGetValue(JaasEntries.FileKey, out var jaas)
            && IsWorldReadable(jaas.Value)
            && HasPassword(() => JaasParser.ReadFile(File.ReadAllText(jaas.Value)).Values.SelectMany(section => section))
        )
        {
            yield return FormatWarning(jaas.Value);
        }
    }

    // Not every key of Kafka's type "password" holds a secret: the type also covers certificates, and JAAS lines that only name a login
    // module.
    private static bool HasSecret(ConfigSetting setting) =>
        setting.Value.Length > 0
        && ConfigLoader.Find(setting.Key) switch
        {
            { Name: "ssl.truststore.certificates" or "ssl.keystore.certificate.chain" } => setting.Value.Contains(
                "PRIVATE KEY",
                StringComparison.Ordinal
            ),
            { Name: "sasl.jaas.config" } => HasPassword(() => [JaasParser.ReadLine(setting.Value)]),
            var key => key is { IsSensitive: true },
        };

    private static bool HasPassword(Func<IEnumerable<JaasEntry>> read)
    {
        try
        {
            return read()
                .SelectMany(entry => entry.Options)
                .Any(option =>
                    option.Value.Length > 0
                    && (
                        option.Key.StartsWith("user_", StringComparison.Ordinal)
                        || option.Key == "ssl.keystore.key"
                        || option.Key.Contains("password", StringComparison.OrdinalIgnoreCase)
                        || option.Key.Contains("secret", StringComparison.OrdinalIgnoreCase)
                    )
                );
        }
        catch (Exception exception) when (exception is FormatException or IOException or UnauthorizedAccessException)
        {
            // Text that cannot be parsed may hold a password.
            return true;
        }
    }

    private static bool IsWorldReadable(string file) =>
        !OperatingSystem.IsWindows() && File.Exists(file) && File.GetUnixFileMode(file).HasFlag(UnixFileMode.OtherRead);

    private static string FormatWarning(string file) => $"{file} contains passwords and is world-readable; run: chmod o= {file}";
}
