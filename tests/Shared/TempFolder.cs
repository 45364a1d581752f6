namespace Barnabas.Shared;

/// <summary>A temporary directory for one test, which is deleted with its contents on disposal.</summary>
internal sealed class TempFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("barnabas-test-").FullName;

    public string At(string name) => System.IO.Path.Combine(Path, name);

    /// <summary>Sets the Unix mode of an entry in this directory, or of the directory itself if the name is empty.</summary>
    public void SetMode(string name, int mode)
    {
        if (OperatingSystem.IsWindows())
        {
            throw new PlatformNotSupportedException("Windows has no Unix file modes");
        }

        File.SetUnixFileMode(At(name), (UnixFileMode)mode);
    }

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
