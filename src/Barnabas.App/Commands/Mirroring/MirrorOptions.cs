using System.CommandLine;
using System.Globalization;
using Barnabas.App.Commands.Cluster;
using Barnabas.App.Parsing;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Patterns;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>The options that decide what a mirror copies. Immutable.</summary>
/// <param name="needsTopics">Whether the topics must be given.</param>
internal sealed class MirrorOptions(bool needsTopics)
{
    public Option<string> Topics { get; } =
        new("--topics")
        {
            Description = "The topics, as regular expressions for whole names, separated by commas",
            HelpName = MirrorPatterns.HelpName,
            Required = needsTopics,
        };

    public Option<string?> Exclude { get; } = new("--exclude") { Description = "The topics to omit", HelpName = MirrorPatterns.HelpName };

    public Option<string?> Groups { get; } =
        new("--groups")
        {
            Description = "The groups whose offsets are synchronized, or '' for none. Default: all",
            HelpName = MirrorPatterns.HelpName,
        };

    public Option<bool> Acls { get; } = new("--acls") { Description = "Copy the ACLs of the mirrored topics and groups" };

    public Option<bool> OwnRetention { get; } =
        new("--own-retention") { Description = "Apply this cluster's retention settings, and keep records that the source deletes" };

    public Option<string?> Throttle { get; } =
        new("--throttle")
        {
            Description = "The bytes per second at which each broker fetches, such as 50MB. Default: no limit",
            HelpName = "RATE",
        };

    public IEnumerable<Option> All => KeyOptions.Values;

    private Dictionary<string, Option> KeyOptions =>
        new()
        {
            [MirrorKeys.Topics] = Topics,
            [MirrorKeys.Exclude] = Exclude,
            [MirrorKeys.Groups] = Groups,
            [MirrorKeys.Acls] = Acls,
            [MirrorKeys.OwnRetention] = OwnRetention,
            [MirrorKeys.MaxBytesPerSecond] = Throttle,
        };

    /// <summary>Returns a mirror's keys as these options. The retention is always shown, because it decides about deletions.</summary>
    public string Format(MirrorDefinition mirror) =>
        string.Join(
            ' ',
            from each in KeyOptions
            let value = mirror.Find(each.Key) ?? (each.Value == OwnRetention ? "false" : null)
            where value is not null
            select each.Value.ValueType == typeof(bool) ? $"{each.Value.Name} {value}" : $"{each.Value.Name} '{value}'"
        );

    /// <summary>Returns the keys of all options. An omitted option has the value null.</summary>
    /// <exception cref="ArgumentException">A value is invalid.</exception>
    public Dictionary<string, string?> ReadKeys(ParseResult parsed)
    {
        foreach (var option in new Option[] { Topics, Exclude, Groups })
        {
            MirrorPatterns.Parse(option.Name, parsed.GetValue<string?>(option.Name) ?? "");
        }

        if (parsed.GetValue(Topics) is { } topics && !PatternList.Split(topics).Any())
        {
            throw new ArgumentException($"the value of {Topics.Name} is empty; '.*' selects all topics");
        }

        return new()
        {
            [MirrorKeys.Topics] = parsed.GetValue(Topics),
            [MirrorKeys.Exclude] = parsed.GetValue(Exclude),
            [MirrorKeys.Groups] = parsed.GetValue(Groups),
            [MirrorKeys.Acls] = parsed.GetValue(Acls) ? "true" : null,
            [MirrorKeys.OwnRetention] = parsed.GetValue(OwnRetention) ? "true" : null,
            [MirrorKeys.MaxBytesPerSecond] = parsed.GetValue(Throttle) is { } rate
                ? MoveOptions.ParseRate(rate).ToString(CultureInfo.InvariantCulture)
                : null,
        };
    }

    /// <summary>Returns the keys of the options that the command line has.</summary>
    /// <inheritdoc cref="ReadKeys" path="/exception"/>
    public Dictionary<string, string?> ReadGivenKeys(ParseResult parsed) =>
        ReadKeys(parsed).Where(pair => parsed.Has(KeyOptions[pair.Key])).ToDictionary();
}
