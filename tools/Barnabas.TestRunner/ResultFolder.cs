namespace Barnabas.TestRunner;

/// <summary>The folder with the logs and lists of the last run. Stateless.</summary>
internal static class ResultFolder
{
    public const string Path = "artifacts/test-results";

    /// <summary>Empties the folder, and keeps other runs out of it until the result is disposed.</summary>
    /// <exception cref="UsageException">The folder is in use or is not writable.</exception>
    public static IDisposable Lock()
    {
        try
        {
            var folder = Directory.CreateDirectory(Path);
            var held = Open($"{Path}/lock");
            foreach (var file in folder.EnumerateFiles().Where(file => file.Name != "lock"))
            {
                file.Delete();
            }

            return held;
        }
        catch (UnauthorizedAccessException)
        {
            throw new UsageException($"cannot write to {Path}; after a run with sudo, restore the checkout's owner");
        }
    }

    private static FileStream Open(string path)
    {
        try
        {
            return new FileStream(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException) when (File.Exists(path))
        {
            throw new UsageException("another ./test is running in this checkout; wait until it has ended");
        }
    }
}
