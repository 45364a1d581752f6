using System.Text.RegularExpressions;

namespace Barnabas.TestRunner;

/// <summary>Works with filter expressions in the syntax of <c>dotnet test</c>. Stateless.</summary>
internal static partial class Filters
{
    /// <summary>Returns the filter that requires all the given ones, or null if none is given.</summary>
    public static string? Combine(IEnumerable<string?> filters) =>
        filters.Where(filter => !string.IsNullOrEmpty(filter)).ToArray() switch
        {
            [] => null,
            [var one] => one,
            var several => string.Join('&', several.Select(filter => $"({filter})")),
        };

    /// <summary>Returns false if the filter is a list of names that the sources in a folder lack, so that they need no build.</summary>
    public static bool CanMatch(string? filter, string folder)
    {
        var names = filter?.Replace("FullyQualifiedName~", "").Split('|');
        if (names is null || !names.All(Name().IsMatch))
        {
            return true;
        }

        var sources = Directory
            .EnumerateDirectories(folder)
            .Where(child => Path.GetFileName(child) is not ("bin" or "obj"))
            .SelectMany(child => Directory.EnumerateFiles(child, "*.cs", SearchOption.AllDirectories))
            .Concat(Directory.EnumerateFiles(folder, "*.cs"));
        var text = string.Concat(sources.Select(File.ReadAllText));
        return names.Any(name => name.Split('.').All(part => text.Contains(part, StringComparison.OrdinalIgnoreCase)));
    }

    [GeneratedRegex(@"^[\w.]+$")]
    private static partial Regex Name();
}
