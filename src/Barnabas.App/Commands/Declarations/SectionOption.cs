using System.CommandLine;

namespace Barnabas.App.Commands.Declarations;

/// <summary>An option whose value lists kinds of resources, separated by commas. Immutable.</summary>
internal sealed class SectionOption : Option<string?>
{
    private readonly string[] _kinds;

    public SectionOption(string name, string description, string[] kinds)
        : base(name)
    {
        _kinds = kinds;
        Description = $"{description}, separated by commas: {string.Join(", ", kinds)}";
        HelpName = "KINDS";
        CompletionSources.Add(kinds);
    }

    /// <summary>Returns the kinds, or null if the option is absent.</summary>
    /// <exception cref="ArgumentException">A kind is unknown.</exception>
    public string[]? Read(ParseResult parsed)
    {
        var kinds = parsed.GetValue(this)?.Split(',', StringSplitOptions.TrimEntries);
        return kinds?.Except(_kinds).FirstOrDefault() is { } unknown
            ? throw new ArgumentException($"{Name}: unknown kind '{unknown}'; the kinds are {string.Join(", ", _kinds)}")
            : kinds;
    }
}
