namespace Barnabas.Aspire.Hosting;

/// <summary>The parent of the temporary data directories, which is deleted with the app host's services. Immutable.</summary>
internal sealed class TemporaryData : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("barnabas-aspire-");

    /// <summary>Returns the data directory of a resource.</summary>
    public string GetDirectory(string resourceName) => Path.Join(_root.FullName, resourceName);

    /// <inheritdoc/>
    public void Dispose()
    {
        try
        {
            _root.Delete(recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A broker is still stopping. Leftover temporary files must not fail the app host's shutdown.
        }
    }
}
