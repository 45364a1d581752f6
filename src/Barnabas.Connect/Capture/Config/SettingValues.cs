using System.Globalization;
using Barnabas.Base.Text;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Config;

/// <summary>The entries of a settings file, with typed access and errors that name the line. Immutable.</summary>
internal sealed class SettingValues(string path, IReadOnlyDictionary<string, PropertyEntry> entries, Func<string, string?> environment)
{
    /// <summary>The directory of the file, against which relative paths are resolved.</summary>
    public string Directory { get; } = Path.GetDirectoryName(Path.GetFullPath(path)) ?? "";

    /// <summary>Returns a value with its placeholders resolved, or null if the key is missing or empty.</summary>
    public string? Find(string key) => entries.TryGetValue(key, out var entry)
        && Convert(key, () => SecretResolver.Resolve(entry.Value, Directory, environment)) is { Length: > 0 } value ? value : null;

    public string Require(string key, string example) =>
        Find(key) ?? throw new CaptureException($"{path}: {key} is missing or empty; add a line such as {key}={example}");

    public T? Choose<T>(string key, params (string Name, T Value)[] choices)
        where T : struct
    {
        if (Find(key) is not { } text)
        {
            return null;
        }

        var index = Array.FindIndex(choices, choice => choice.Name.Equals(text, StringComparison.OrdinalIgnoreCase));
        return index >= 0
            ? choices[index].Value
            : throw Invalid(key, $"'{text}' is not one of {string.Join(", ", choices.Select(choice => choice.Name))}");
    }

    public bool? FindFlag(string key) => Choose(key, ("true", true), ("false", false));

    public long? FindNumber(string key, long min, long max) => Find(key) is not { } text ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max ? number
        : throw Invalid(key, $"'{text}' is not a number from {min} to {max}");

    /// <summary>Runs a conversion, and attributes its failure to a key.</summary>
    public T Convert<T>(string key, Func<T> convert)
    {
        try
        {
            return convert();
        }
        catch (Exception invalid) when (invalid is FormatException or ArgumentException or IOException)
        {
            throw Invalid(key, invalid.Message);
        }
    }

    public CaptureException Invalid(string key, string problem) => new(entries.TryGetValue(key, out var entry)
        ? $"{path}, line {entry.Line}: {entry.Key}: {problem}"
        : $"{path}: {key}: {problem}");
}
