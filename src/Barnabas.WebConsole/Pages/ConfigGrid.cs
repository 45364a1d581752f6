using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Barnabas.Client.Administering;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The configuration of a topic or a broker, with the source of each value. Stateless.</summary>
internal static partial class ConfigGrid
{
    /// <summary>Returns the table, or null if the configuration cannot be read.</summary>
    /// <param name="visit">The request.</param>
    /// <param name="resource">The topic or the broker.</param>
    /// <param name="aclResource">The resource on which the visitor needs the permission.</param>
    /// <param name="getEditUrl">Returns the form that changes a key.</param>
    public static async Task<Grid?> CreateAsync(Visit visit, ConfigResource resource, string aclResource, Func<string, string> getEditUrl)
    {
        var entries = await visit.ReadAsync(
            new($"the configuration of {resource.Kind.ToString().ToLowerInvariant()} {resource.Name}", $"DescribeConfigs on {aclResource}"),
            token => visit.Admin.Configs.DescribeAsync(resource, broker: null, token, includesDocumentation: true)
        );
        return entries is null
            ? null
            : new Listing<ConfigEntry>(
                visit,
                "keys",
                entries.OrderBy(entry => entry.Source == ConfigSource.Default).ThenBy(entry => entry.Name, StringComparer.Ordinal),
                entry => entry.Name,
                new("Key", entry => Cell.Code(entry.Name), entry => entry.Name),
                new("Value", FormatValue),
                new("Source", entry => FormatSource(entry.Source), entry => entry.Source),
                new("Description", entry => Describe(entry) is { } text ? new Cell("") { Detail = text } : Cell.None),
                new(Column.Actions, entry =>
                    Cell.From(entry.IsReadOnly || entry.IsSensitive ? [] : [Link.Change("Edit", getEditUrl(entry.Name))])
                )
            ).ToGrid(new("search", "There is no configuration."));
    }

    /// <summary>Returns the broker's description of a key as plain text, or null if it has none.</summary>
    public static string? Describe(ConfigEntry entry) =>
        entry.Documentation is { Length: > 0 } text
            ? WebUtility.HtmlDecode(Markup().Replace(text, tag => tag.Groups["block"].Success ? " " : ""))
            : null;

    [GeneratedRegex(@"`|</?(a|b|i|em|code|strong|(?<block>p|br|ul|ol|li|pre))\b[^<>]*>")]
    private static partial Regex Markup();

    private static Cell FormatValue(ConfigEntry entry) =>
        entry.IsSensitive ? Cell.Muted("(secret)") : Cell.Code(entry.Value) with { Detail = FormatWithUnit(entry) };

    private static string? FormatWithUnit(ConfigEntry entry)
    {
        if (!long.TryParse(entry.Value, CultureInfo.InvariantCulture, out var number) || number is < 1000 or long.MaxValue)
        {
            return null;
        }

        if (entry.Name.EndsWith(".ms", StringComparison.Ordinal))
        {
            return Figures.Duration(number / 1000.0);
        }

        if (entry.Name.EndsWith(".bytes", StringComparison.Ordinal))
        {
            return Figures.Bytes(number);
        }

        return null;
    }

    private static Cell FormatSource(ConfigSource source) =>
        source switch
        {
            ConfigSource.Default => Cell.Muted("default"),
            ConfigSource.AllBrokers => Cell.Badge("all brokers"),
            ConfigSource.File => Cell.Badge("broker's file"),
            _ => Cell.Badge($"{source}".ToLowerInvariant(), Tone.Accent),
        };
}
