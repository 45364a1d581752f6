using System.Globalization;
using Barnabas.Base.Text;

namespace Barnabas.App.Commands.Declarations.Files;

/// <summary>An error at a line of a resource file.</summary>
internal sealed class DeclarationException(int line, string message) : Exception(message)
{
    public int Line => line;
}

/// <summary>A scalar, a list, a mapping or null. Its accessors throw <see cref="DeclarationException"/>. Immutable.</summary>
/// <param name="Line">The line of the node, or of its key.</param>
/// <param name="Label">The name of the node in messages.</param>
internal sealed record YamlNode(int Line, string Label)
{
    private const long MaxExactDouble = 1L << 53;

    public string? Scalar { get; init; }

    public IReadOnlyList<YamlNode>? Items { get; init; }

    public IReadOnlyDictionary<string, YamlNode>? Fields { get; init; }

    /// <summary>Whether a typo can turn a password into a key of this mapping, so that messages must not quote its keys.</summary>
    public bool MayHoldSecret { get; init; }

    public bool IsNull => Scalar is null && Items is null && Fields is null;

    public DeclarationException Fail(string message) => new(Line, message);

    public YamlNode? Find(string key) => GetFields().GetValueOrDefault(key);

    public YamlNode Get(string key) => Find(key) ?? throw Fail($"{Label} needs the key '{key}'");

    public IReadOnlyList<YamlNode> GetItems() => Items ?? (IsNull ? [] : throw Fail($"{Label} must be a list; begin each entry with '- '"));

    /// <summary>Returns the items of a list that is not empty, or a scalar as the only item.</summary>
    public IReadOnlyList<YamlNode> GetOneOrMore() => Items is [] ? throw Fail($"{Label} is empty") : Items ?? [this];

    public IReadOnlyDictionary<string, YamlNode> GetFields() =>
        Fields ?? (IsNull ? new Dictionary<string, YamlNode>() : throw Fail($"{Label} must consist of 'key: value' pairs"));

    /// <summary>Rejects every other key, because a misspelled key would be ignored.</summary>
    public void AllowKeys(params string[] keys)
    {
        if (GetFields().FirstOrDefault(field => !keys.Contains(field.Key)) is ({ } key, var value))
        {
            var hint = NearestName.Find(key, keys) is { } nearest ? $"did you mean {nearest}?" : $"the keys are {string.Join(", ", keys)}";
            throw value.Fail($"unknown key{(MayHoldSecret ? "" : $" '{key}'")} in {Label}; {hint}");
        }
    }

    public string GetText() => Scalar ?? throw Fail(IsNull ? $"{Label} has no value" : $"{Label} must be a single value");

    public string GetName() => GetText() is { Length: > 0 } name ? name : throw Fail($"{Label} is empty");

    public string GetChoice(params string[] choices) =>
        Array.Find(choices, choice => choice.Equals(GetText(), StringComparison.OrdinalIgnoreCase))
        ?? throw Fail($"{Label} is '{Scalar}'; expected {string.Join(" or ", choices)}");

    /// <summary>Returns the text, with a whole number such as Helm's <c>6.048e+08</c> written out.</summary>
    public string GetValue()
    {
        var text = GetText();
        if (
            !text.Contains('e', StringComparison.OrdinalIgnoreCase)
            || !double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || !double.IsInteger(number)
        )
        {
            return text;
        }

        return Math.Abs(number) < MaxExactDouble
            ? number.ToString("F0", CultureInfo.InvariantCulture)
            : throw Fail($"{Label} is {text}, which may have been rounded; write all its digits, in quotes");
    }

    public long GetInteger(long min, long max) =>
        long.TryParse(GetValue(), CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw Fail($"{Label} is '{Scalar}'; expected a whole number from {min} to {max}");

    /// <summary>Parses the text with a parser of the command line, and adds the line to its error.</summary>
    public T Parse<T>(Func<string, T> parse)
    {
        try
        {
            return parse(GetName());
        }
        catch (Exception exception) when (CommandRunner.IsExpected(exception))
        {
            throw Fail(exception.Message);
        }
    }
}
