using System.Text.RegularExpressions;
using Barnabas.Shared;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks the links between Markdown files.</summary>
public sealed class MarkdownLinkTests
{
    private static readonly Regex CodeBlock = new(@"^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline);
    private static readonly Regex CodeSpan = new(@"`[^`\n]*`");
    private static readonly Regex Link = new(@"\]\((?<target>[^)\s]+)[^)]*\)|^\[[^\]]+\]: +(?<target>\S+)", RegexOptions.Multiline);
    private static readonly Regex Heading = new(@"^#{1,6} +(.+?) *$", RegexOptions.Multiline);
    private static readonly Regex HtmlAnchor = new(@"<a (?:id|name)=""([^""]+)""");

    [Fact]
    public void Code_map_names_existing_paths() =>
        Sources.AssertNone(
            "Update these paths in docs/internals/architecture.md:",
            from match in Regex.Matches(File.ReadAllText(Checkout.At("docs/internals/architecture.md")), @"`([A-Z][\w.]*/[\w/]+)`")
            let path = Checkout.At($"src/Barnabas.{match.Groups[1]}")
            where !Directory.Exists(path) && !File.Exists(path + ".cs")
            select match.Value
        );

    [Fact]
    public void Every_relative_link_and_anchor_resolves()
    {
        var pages = Sources
            .All.Where(file => file.Path.EndsWith(".md", StringComparison.Ordinal))
            .ToDictionary(file => Path.GetFullPath(Checkout.At(file.Path)), file => CodeBlock.Replace(file.Text, ""));
        var anchors = pages.ToDictionary(page => page.Key, page => GetAnchors(page.Value));
        Assert.NotEmpty(pages);

        var findings =
            from page in pages
            from link in Link.Matches(CodeSpan.Replace(page.Value, ""))
            let target = link.Groups["target"].Value
            where !Regex.IsMatch(target, "^[a-z]+:")
            let parts = Uri.UnescapeDataString(target).Split('#', 2)
            let path = parts[0].Length == 0 ? page.Key : Path.GetFullPath(parts[0], Path.GetDirectoryName(page.Key)!)
            where !Path.Exists(path) || (parts.Length > 1 && anchors.TryGetValue(path, out var names) && !names.Contains(parts[1]))
            select $"{Path.GetRelativePath(Checkout.Root, page.Key)}: {target}";
        Sources.AssertNone("These links point to a missing file or heading:", findings);
    }

    /// <summary>Returns the anchors of a page as GitHub derives them. A repeated heading gets a numeric suffix.</summary>
    private static HashSet<string> GetAnchors(string page)
    {
        var anchors = HtmlAnchor.Matches(page).Select(match => match.Groups[1].Value).ToHashSet();
        foreach (Match heading in Heading.Matches(page))
        {
            var text = Regex.Replace(heading.Groups[1].Value, @"\]\([^)]*\)", "").ToLowerInvariant();
            var name = Regex.Replace(text, @"[^\w\- ]", "").Replace(' ', '-');
            var unique = name;
            for (var number = 1; !anchors.Add(unique); number++)
            {
                unique = $"{name}-{number}";
            }
        }

        return anchors;
    }
}
