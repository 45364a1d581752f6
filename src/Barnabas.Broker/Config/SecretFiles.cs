namespace Barnabas.Broker.Config;

/// <summary>Finds files with secrets that everybody on the machine may read. Stateless.</summary>
internal static class SecretFiles
{
    /// <summary>A sentence for each of them.</summary>
    /// <param name="file">The properties file; null for none.</param>
    /// <param name="settings">What was set, and where.</param>
    public static IEnumerable<string> Find(string? file, IReadOnlyDictionary<string, ConfigSetting> settings)
    {
        if (OperatingSystem.IsWindows())
        {
            yield break;
        }

        if (file is not null && settings.Values.Any(setting => setting.Written is null && ConfigLoader.IsSecret(setting.Key)
            && setting.Origin.StartsWith(file + ",", StringComparison.Ordinal)) && IsOpen(file))
        {
            yield return Sentence(file);
        }

        if (settings.TryGetValue(JaasEntries.FileKey, out var jaas) && IsOpen(jaas.Value))
        {
            yield return Sentence(jaas.Value);
        }
    }

    private static bool IsOpen(string file) =>
        !OperatingSystem.IsWindows() && File.Exists(file) && File.GetUnixFileMode(file).HasFlag(UnixFileMode.OtherRead);

    private static string Sentence(string file) => $"{file} has passwords in it, and everybody on this machine can read it: chmod o= {file}";
}
