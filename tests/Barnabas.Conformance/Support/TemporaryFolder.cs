namespace Barnabas.Conformance.Support;

/// <summary>A new, empty folder that is deleted recursively on disposal. Owned by the test that created it.</summary>
internal sealed class TemporaryFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("barnabas-conformance-").FullName;

    public string At(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
