namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Finds names of directories that nobody means: what a shell would have made into another name, and a file or a container does not.
/// Stateless.
/// </summary>
internal static class PathValues
{
    private static readonly string[] Keys = ["log.dirs", "log.dir", "metadata.log.dir"];

    /// <summary>What is wrong with a directory's name, as one sentence; null when nothing is, or when there is such a directory.</summary>
    public static string? Problem(string key, string value)
    {
        if (Array.IndexOf(Keys, key) < 0)
        {
            return null;
        }

        foreach (var path in ConfigRules.Items(value))
        {
            var problem = path switch
            {
                ['"' or '\'', ..] => "the quotation marks would be part of the name; leave them out",
                ['~', ..] or ['$', ..] or ['%', ..] => "only a shell makes another name of this; write the whole path",
                [var drive, ':', not ('/' or '\\'), ..] when char.IsAsciiLetter(drive) =>
                    "a properties file takes single backslashes away; write C:/data or C:\\\\data",
                _ => null,
            };
            if (problem is not null && !Directory.Exists(path))
            {
                return $"{key}: {path}: {problem}";
            }
        }

        return null;
    }
}
