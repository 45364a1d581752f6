using System.Text;
using Barnabas.Client.Options;

namespace Barnabas.Connect.Capture.Config;

/// <summary>
/// Resolves <c>${env:NAME}</c>, <c>${file:PATH:KEY}</c> and <c>${dir:DIRECTORY:FILE}</c> as Kafka's providers do, and
/// <c>${file:PATH}</c> to the content of a file. Stateless.
/// </summary>
internal static class Placeholders
{
    private const int MaxFileBytes = 1 << 20;

    /// <summary>Returns the value with its placeholders replaced. A replacement is not searched for further placeholders.</summary>
    /// <param name="value">The value of a setting.</param>
    /// <param name="directory">The directory against which relative paths are resolved.</param>
    /// <param name="environment">Returns an environment variable, or null.</param>
    /// <exception cref="FormatException">A placeholder cannot be resolved. The message never contains a resolved value.</exception>
    public static string Resolve(string value, string directory, Func<string, string?> environment)
    {
        var result = new StringBuilder();
        var next = 0;
        while (value.IndexOf("${", next, StringComparison.Ordinal) is >= 0 and var start && value.IndexOf('}', start) is > 0 and var end)
        {
            result.Append(value, next, start - next);
            result.Append(value[(start + 2)..end].Split(':', 2) switch
            {
                ["env", var name] => environment(name) ?? throw new FormatException($"the environment variable {name} is not set"),
                ["file", var rest] => SplitPath(rest) is (var path, { } key)
                    ? ReadKey(Path.Combine(directory, path), key)
                    : ReadText(Path.Combine(directory, rest)),
                ["dir" or "directory", var rest] when SplitPath(rest) is (var path, { } file) =>
                    ReadText(Path.Combine(directory, path, file)),
                _ => throw new FormatException(
                    "the placeholder is unknown; write ${env:NAME}, ${file:PATH}, ${file:PATH:KEY} or ${dir:DIRECTORY:FILE}"),
            });
            next = end + 1;
        }

        return result.Append(value, next, value.Length - next).ToString();
    }

    // The colon after a drive letter belongs to the path.
    private static (string Path, string? Key) SplitPath(string text) =>
        text.LastIndexOf(':') is > 0 and var colon && text[(colon + 1)..] is [not ('/' or '\\'), ..] key
            ? (text[..colon], key)
            : (text, null);

    private static string ReadKey(string path, string key) =>
        Read(path, () => PropertiesFile.Read(path).Where(entry => entry.Key == key).Select(entry => entry.Value).FirstOrDefault())
        ?? throw new FormatException($"{path} has no key '{key}'");

    // An editor ends a file with a line break, which is not part of a password.
    private static string ReadText(string path) => Read(path, () =>
    {
        using var reader = new StreamReader(path);
        var text = new char[MaxFileBytes];
        var length = reader.ReadBlock(text);
        return length < text.Length ? new string(text, 0, length).TrimEnd('\r', '\n') : throw new IOException("The file exceeds 1 MiB.");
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
