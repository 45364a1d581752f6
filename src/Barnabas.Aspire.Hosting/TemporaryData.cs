namespace Barnabas.Aspire.Hosting;

/// <summary>The parent of the temporary data directories, which is deleted when the app host is disposed or exits. Immutable.</summary>
internal sealed class TemporaryData : IDisposable
{
    private const int MaxAttempts = 5;
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("barnabas-aspire-");

    // DistributedApplication.Run returns without disposing the services.
    public TemporaryData() => AppDomain.CurrentDomain.ProcessExit += OnExit;

    /// <summary>Returns the data directory of a resource.</summary>
    public string GetDirectory(string resourceName) => Path.Join(_root.FullName, resourceName);

    /// <inheritdoc/>
    public void Dispose()
    {
        AppDomain.CurrentDomain.ProcessExit -= OnExit;
        for (var attempt = 0; attempt < MaxAttempts && Directory.Exists(_root.FullName); attempt++)
        {
            try
            {
                _root.Delete(recursive: true);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A stopping broker still creates files. Leftovers must not fail the app host's shutdown.
            }
        }
    }

    private void OnExit(object? sender, EventArgs e) => Dispose();
}
