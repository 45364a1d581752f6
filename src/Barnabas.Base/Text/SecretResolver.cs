namespace Barnabas.Base.Text;

/// <summary>Where the value of a placeholder is stored. Immutable.</summary>
public abstract record SecretLocation
{
    /// <summary>An environment variable.</summary>
    public sealed record Variable(string Name) : SecretLocation;

    /// <summary>A key of a properties file.</summary>
    public sealed record Entry(string Path, string Key) : SecretLocation;

    /// <summary>The whole text of a file.</summary>
    public sealed record Content(string Path) : SecretLocation;
}

/// <summary>A secret is missing or unreadable on this host. The message never contains a resolved value.</summary>
public sealed class MissingSecretException(string message) : FormatException(message);

/// <summary>
/// Reads the values of placeholders, and each properties file only once. The caller decides which locations a setting may use. Owned by
/// the call that loads the settings.
/// </summary>
/// <param name="getVariable">Returns an environment variable, or null.</param>
/// <param name="readProperties">Returns the entries of a properties file in file order.</param>
/// <param name="readText">Returns the text of a file.</param>
public sealed class SecretResolver(
    Func<string, string?> getVariable,
    Func<string, List<PropertyEntry>> readProperties,
    Func<string, string> readText
)
{
    private readonly Dictionary<string, List<PropertyEntry>> _files = new(StringComparer.Ordinal);

    /// <summary>Returns the value at a location. The exceptions of the file access pass through.</summary>
    /// <exception cref="MissingSecretException">The variable or key does not exist.</exception>
    public string Resolve(SecretLocation location) =>
        location switch
        {
            SecretLocation.Variable(var name) => getVariable(name)
                ?? throw new MissingSecretException($"the environment variable {name} is not set"),
            SecretLocation.Entry(var path, var key) => ReadEntry(path, key),
            SecretLocation.Content(var path) => readText(path),
            _ => throw new ArgumentOutOfRangeException(nameof(location)),
        };

    private string ReadEntry(string path, string key)
    {
        if (!_files.TryGetValue(path, out var entries))
        {
            _files[path] = entries = readProperties(path);
        }

        return entries.FindLast(entry => entry.Key == key).Value ?? throw new MissingSecretException($"{path} has no key '{key}'");
    }
}
