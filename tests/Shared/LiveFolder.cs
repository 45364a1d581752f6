namespace Barnabas.Shared;

/// <summary>Reads a folder in which a running broker may rename or delete a file after it was listed. Stateless.</summary>
public static class LiveFolder
{
    private const int MaxAttempts = 1000;

    /// <summary>Calls a function that lists and reads files, and calls it again if a file or directory has disappeared.</summary>
    public static T Read<T>(Func<T> read)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return read();
            }
            catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException && attempt < MaxAttempts)
            {
                // Skipping the file would lose it if it was renamed, so the listing starts again.
            }
        }
    }

    /// <summary>Lists files with their attributes loaded, so that their lengths stay readable after a deletion.</summary>
    public static FileInfo[] GetFiles(string folder, string pattern) =>
        Read(() =>
        {
            var files = new DirectoryInfo(folder).GetFiles(pattern);
            return Array.TrueForAll(files, file => file.Exists)
                ? files
                : throw new FileNotFoundException($"A file in {folder} disappeared.");
        });

    /// <summary>Copies the files of a folder and its subfolders. The copy is not an atomic snapshot.</summary>
    public static void Copy(string from, string to, params string[] skippedExtensions)
    {
        var copies = new List<string>();
        Directory.CreateDirectory(to);
        Read(() =>
        {
            copies.ForEach(File.Delete);
            copies.Clear();
            foreach (
                var file in Directory
                    .GetFiles(from, "*", SearchOption.AllDirectories)
                    .Where(file => !skippedExtensions.Contains(Path.GetExtension(file)))
            )
            {
                var copy = Path.Join(to, Path.GetRelativePath(from, file));
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
                copies.Add(copy);
            }

            return copies;
        });
    }
}
