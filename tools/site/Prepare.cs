#:property PublishAot=false
#:property RestorePackagesWithLockFile=false
#:property RuntimeIdentifiers=

// Called by docs/build: writes the input of docfx, which is the pages, the navigation and the filter of the API reference.
// The arguments are the root of the repository, the output folder, and whether the site has the API reference.
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

var (root, output, hasApi) = (Path.GetFullPath(args[0]), Path.GetFullPath(args[1]), bool.Parse(args[2]));
var pages = new Pages(root, Path.Join(output, "pages"));
var navigation = new Navigation(root);
foreach (var page in navigation.ListedPages)
{
    pages.Add(page);
}

JsonArray header =
[
    new JsonObject
    {
        ["name"] = "Manual",
        ["href"] = "manual/",
        ["topicHref"] = pages.Add(Navigation.Index),
    },
];
if (hasApi)
{
    header.Add(
        new JsonObject
        {
            ["name"] = ".NET API",
            ["href"] = "api/",
            ["topicHref"] = pages.Add(Pages.ApiIndex),
        }
    );
    File.WriteAllText(Path.Join(output, "api-filter.yml"), ApiFilter.Create(root).ToJsonString());
}

header.Add(new JsonObject { ["name"] = "Changelog", ["href"] = pages.Add("CHANGELOG.md") });

// JSON is valid YAML.
pages.Write("toc.yml", header.ToJsonString());
pages.Write("manual/toc.yml", navigation.Sections.ToJsonString());

string[] errors = [.. navigation.FindUnlistedPages().Select(page => $"{page}: add this page to {Navigation.Index}"), .. pages.Errors];
Array.ForEach(errors, Console.Error.WriteLine);
return errors.Length == 0 ? 0 : 1;

/// <summary>Derives the sidebar from the index: each second-level heading is a section, and each link below it is an entry.</summary>
internal sealed class Navigation
{
    public const string Index = "docs/README.md";

    private readonly string _root;

    public Navigation(string root)
    {
        _root = root;
        foreach (var section in Regex.Split(File.ReadAllText(Path.Join(root, Index)), "^## ", RegexOptions.Multiline).Skip(1))
        {
            JsonArray entries = [];
            foreach (Match link in Regex.Matches(section, @"\[(?<title>[^\]]+)\]\((?<page>\w[\w/.-]*\.md)\)"))
            {
                ListedPages.Add($"docs/{link.Groups["page"]}");
                entries.Add(new JsonObject { ["name"] = link.Groups["title"].Value, ["href"] = $"../{link.Groups["page"]}" });
            }

            Sections.Add(new JsonObject { ["name"] = section.Split('\n')[0].Trim(), ["items"] = entries });
        }

        // The links of the index report a page that does not exist.
        ListedPages.RemoveAll(page => !File.Exists(Path.Join(root, page)));
    }

    public JsonArray Sections { get; } = [];

    public List<string> ListedPages { get; } = [];

    public IEnumerable<string> FindUnlistedPages() =>
        Directory
            .EnumerateFiles(Path.Join(_root, "docs"), "*.md", SearchOption.AllDirectories)
            .Select(path => Paths.GetRelative(_root, path))
            .Except([Index, .. ListedPages])
            .Order(StringComparer.Ordinal);
}

/// <summary>
/// Copies pages and everything that they link to, and adjusts the links. The manual is at the root of the site. Other files of the
/// repository become pages under <c>repository</c>, so that the site does not depend on a Git host.
/// </summary>
internal sealed class Pages(string root, string output)
{
    public const string ApiIndex = "tools/site/api.md";

    // Code blocks and code spans match first, so that text in them is never taken for a link.
    private static readonly Regex CodeOrLink = new(
        @"^ *```.*?^ *```|`[^`\n]*`|(?<=\]\(|^\[[^\]\n]+\]: +)(?![a-z]+:)(?<path>[^)\s#]+)",
        RegexOptions.Multiline | RegexOptions.Singleline
    );

    // In a table, GitHub needs a backslash before a pipe in a code span, but docfx would show that backslash.
    private static readonly Regex EscapedPipe = new(@"\\\|(?<=^\|([^`\n]*`[^`\n]*`)*[^`\n]*`[^`\n]*)", RegexOptions.Multiline);

    private readonly HashSet<string> _added = [];

    public List<string> Errors { get; } = [];

    /// <summary>Adds a file or a folder, given by its path in the repository, and returns its path in the site.</summary>
    public string Add(string path)
    {
        var source = Path.Join(root, path);
        if (File.Exists(Path.Join(source, "README.md")))
        {
            return Add(Paths.GetRelative(root, Path.Join(source, "README.md")));
        }

        var target = GetTarget(path);
        if (!_added.Add(path))
        {
            return target;
        }

        if (Directory.Exists(source))
        {
            Write(target, AdjustLinks(ListFolder(path), path, path, target));
        }
        else if (IsImage(path))
        {
            File.Copy(source, CreateFolderFor(target));
        }
        else if (IsMarkdown(path))
        {
            var text = EscapedPipe.Replace(File.ReadAllText(source), "|");
            Write(target, AdjustLinks(text, path, Path.GetDirectoryName(path)!, target));
        }
        else
        {
            Write(target, $"{CreateHeading(path)}``````{Path.GetExtension(path).TrimStart('.')}\n{File.ReadAllText(source)}\n``````\n");
        }

        return target;
    }

    public void Write(string target, string text) => File.WriteAllText(CreateFolderFor(target), text);

    private static bool IsImage(string path) => Path.GetExtension(path) is ".png" or ".svg";

    private static bool IsMarkdown(string path) => Path.GetExtension(path) is ".md";

    private static string CreateHeading(string path) => $"---\n_noindex: true\n---\n# `{path}`\n\n";

    private static string GetTarget(string path)
    {
        // docfx ignores files and folders whose names begin with a dot.
        var target = path switch
        {
            Navigation.Index => "index.md",
            ApiIndex => "api/index.md",
            _ when path.StartsWith("docs/", StringComparison.Ordinal) => path["docs/".Length..],
            _ => $"repository/{path}".Replace("/.", "/dot-"),
        };
        return IsImage(path) || IsMarkdown(path) ? target : $"{target}.md";
    }

    private string ListFolder(string path) =>
        CreateHeading(path)
        + string.Concat(
            Directory
                .EnumerateFiles(Path.Join(root, path))
                .Select(file => Path.GetFileName(file))
                .Order(StringComparer.Ordinal)
                .Select(name => $"- [`{name}`]({Uri.EscapeDataString(name)})\n")
        );

    private string AdjustLinks(string text, string page, string folder, string target) => CodeOrLink.Replace(text, match =>
        {
            if (!match.Groups["path"].Success)
            {
                return match.Value;
            }

            var linked = Path.GetFullPath(Uri.UnescapeDataString(match.Value), Path.Join(root, folder));
            var path = Paths.GetRelative(root, linked).TrimEnd('/');
            if (!Path.Exists(linked) || path.Split('/')[0] == "..")
            {
                Errors.Add($"{page}:{text.AsSpan(0, match.Index).Count('\n') + 1}: the repository has no file '{match.Value}'");
                return match.Value;
            }

            var from = Path.GetDirectoryName(Path.Join(output, target))!;
            return Paths.GetRelative(from, Path.Join(output, Add(path))).Replace(" ", "%20");
        });

    private string CreateFolderFor(string target)
    {
        var path = Path.Join(output, target);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        return path;
    }
}

/// <summary>Selects the supported API, which excludes most public types of the broker's assemblies in the packages.</summary>
internal static class ApiFilter
{
    private const string SupportedNamespaces = @"^Barnabas\.(Client|Extensions\.Hosting|Embedded\.Registry|Aspire\.Hosting)\b";

    public static JsonObject Create(string root)
    {
        // The recorded public API names the types of the other namespaces that users need.
        var recorded =
            from file in Directory.EnumerateFiles(Path.Join(root, "tests/Barnabas.Conformance/Surfaces"), "*.txt")
            from type in Regex.Matches(File.ReadAllText(file), @"^\w[\w ]* (Barnabas\.[\w.]+)", RegexOptions.Multiline)
            select Regex.Escape(type.Groups[1].Value);
        var hidden = new JsonObject
        {
            ["uid"] = "System.ComponentModel.EditorBrowsableAttribute",
            ["ctorArguments"] = new JsonArray("System.ComponentModel.EditorBrowsableState.Never"),
        };

        // The first rule that matches decides.
        return new JsonObject
        {
            ["apiRules"] = new JsonArray(
                new JsonObject { ["exclude"] = new JsonObject { ["hasAttribute"] = hidden } },
                CreateTypeRule("include", SupportedNamespaces),
                CreateTypeRule("include", $"^({string.Join('|', recorded.Distinct())})$"),
                CreateTypeRule("exclude", @"^Barnabas\."),
                // Every page would otherwise list the members that its type inherits from object.
                CreateTypeRule("exclude", @"^System\.(Object|ValueType)$")
            ),
        };
    }

    private static JsonObject CreateTypeRule(string action, string pattern) =>
        new()
        {
            [action] = new JsonObject { ["uidRegex"] = pattern, ["type"] = "Type" },
        };
}

internal static class Paths
{
    public static string GetRelative(string folder, string path) => Path.GetRelativePath(folder, path).Replace('\\', '/');
}
