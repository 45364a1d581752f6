using Barnabas.Base.Text;
using Barnabas.Client.Options;

namespace Barnabas.Connect.Config;

/// <summary>
/// Resolves <c>${env:NAME}</c>, <c>${file:PATH:KEY}</c> and <c>${dir:DIRECTORY:FILE}</c> as Kafka's providers do, and
/// <c>${file:PATH}</c> to the content of a file. Stateless.
/// </summary>
internal static class BuiltInProviders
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

        var resolver = new SecretResolver(environment, path => Read(path, PropertiesFile.Read), path => Read(path, ReadText));
        return Placeholders.Replace(value, placeholder => resolver.Resolve(Locate(placeholder, directory)));
    }

    private static SecretLocation Locate(Placeholder placeholder, string directory) =>
        (placeholder.Provider, SplitPath(placeholder)) switch
        {
            ("env", _) when placeholder.Path == "" => new SecretLocation.Variable(placeholder.Key),
            ("file", (var path, null)) => new SecretLocation.Content(Path.Combine(directory, path)),
            ("file", (var path, { } key)) => new SecretLocation.Entry(Path.Combine(directory, path), key),
            ("dir" or "directory", (var path, { } file)) => new SecretLocation.Content(Path.Combine(directory, path, file)),
            _ => throw CreateUnknownError(),
        };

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

    // An editor ends a file with a line break, which is not part of a password.
    private static string ReadText(string path)
    {
        using var reader = new StreamReader(path);
        var text = new char[MaxFileBytes];
        var length = reader.ReadBlock(text);
        return length < text.Length ? new string(text, 0, length).TrimEnd('\r', '\n') : throw new IOException("The file exceeds 1 MiB.");
    }

    private static T Read<T>(string path, Func<string, T> read)
    {
        try
        {
            return read(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FormatException($"cannot read {path}: {failure.Message}", failure);
        }
    }
}
