namespace Barnabas.Tests.Broker.Platform;

/// <summary>A directory of its own for one test, removed with all in it at the end.</summary>
internal sealed class TempFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("barnabas-test-").FullName;

    public string At(string name) => System.IO.Path.Combine(Path, name);

    /// <summary>Gives a file or directory below this one, or this one for an empty name, the rights of a Unix mode.</summary>
    public void SetMode(string name, int mode)
    {
        if (OperatingSystem.IsWindows())
        {
            throw new PlatformNotSupportedException("Windows has no modes");
        }

        File.SetUnixFileMode(At(name), (UnixFileMode)mode);
    }

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
