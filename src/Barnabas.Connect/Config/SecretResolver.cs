using Barnabas.Base.Text;
using Barnabas.Client.Options;

namespace Barnabas.Connect.Config;

/// <summary>
/// Resolves <c>${env:NAME}</c>, <c>${file:PATH:KEY}</c> and <c>${dir:DIRECTORY:FILE}</c> as Kafka's providers do, and
/// <c>${file:PATH}</c> to the content of a file. Stateless.
/// </summary>
internal static class SecretResolver
{
    private const int MaxFileBytes = 1 << 20;

    /// <summary>Returns the value with its placeholders replaced. A replacement is not searched for further placeholders.</summary>
    /// <param name="value">The value of a setting.</param>
    /// <param name="directory">The directory against which relative paths are resolved.</param>
    /// <param name="environment">Returns an environment variable, or null.</param>
    /// <exception cref="FormatException">A placeholder cannot be resolved. The message never contains a resolved value.</exception>
    public static string Resolve(string value, string directory, Func<string, string?> environment)
    {
        // Kafka leaves a placeholder without a provider in the value, where it would become a wrong password.
        if (Placeholders.FindUnresolved(Placeholders.Replace(value, _ => " ")) is [.., '}'])
        {
            throw CreateUnknownError();
        }

        return Placeholders.Replace(value, placeholder => (placeholder.Provider, SplitPath(placeholder)) switch
            {
                ("env", _) when placeholder.Path == "" => environment(placeholder.Key)
                    ?? throw new FormatException($"the environment variable {placeholder.Key} is not set"),
                ("file", (var path, null)) => ReadText(Path.Combine(directory, path)),
                ("file", (var path, { } key)) => ReadKey(Path.Combine(directory, path), key),
                ("dir" or "directory", (var path, { } file)) => ReadText(Path.Combine(directory, path, file)),
                _ => throw CreateUnknownError(),
            });
    }

    private static FormatException CreateUnknownError() =>
        new("the placeholder is unknown; write ${env:NAME}, ${file:PATH}, ${file:PATH:KEY} or ${dir:DIRECTORY:FILE}");

    // The colon after a drive letter belongs to the path.
    private static (string Path, string? Key) SplitPath(Placeholder placeholder)
    {
        var text = placeholder.Path == "" ? placeholder.Key : $"{placeholder.Path}:{placeholder.Key}";
        return text.LastIndexOf(':') is > 0 and var colon && text[(colon + 1)..] is [not ('/' or '\\'), ..] key
            ? (text[..colon], key)
            : (text, null);
    }

    private static string ReadKey(string path, string key) =>
        Read(path, () => PropertiesFile.Read(path).Where(entry => entry.Key == key).Select(entry => entry.Value).FirstOrDefault())
        ?? throw new FormatException($"{path} has no key '{key}'");

    // An editor ends a file with a line break, which is not part of a password.
    private static string ReadText(string path) => Read(path, () =>
        {
            using var reader = new StreamReader(path);
            var text = new char[MaxFileBytes];
            var length = reader.ReadBlock(text);
            return length < text.Length
                ? new string(text, 0, length).TrimEnd('\r', '\n')
                : throw new IOException("The file exceeds 1 MiB.");
        })!;

    private static string? Read(string path, Func<string?> read)
    {
        try
        {
            return read();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FormatException($"cannot read {path}: {failure.Message}", failure);
        }
    }
}
