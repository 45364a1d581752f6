namespace Barnabas.Log.Directories;

/// <summary>Normalizes the path of a log directory, whether it comes from configuration, flags or tools. Stateless.</summary>
public static class DirectoryPath
{
    /// <summary>
    /// Returns the full path without a trailing separator. An invalid path is returned unchanged, and matches no directory.
    /// </summary>
    public static string Normalize(string text) =>
        text.Length == 0 || text.Contains('\0') ? text : Path.TrimEndingDirectorySeparator(Path.GetFullPath(text));
}
