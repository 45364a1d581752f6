using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement.FileCaching;

/// <summary>
/// Numbers the syncs of one file system, so that a file can check whether a sync has covered its last change, and so that concurrent
/// callers share a sync. Thread-safe.
/// </summary>
internal sealed class FileSystemSync(IFileSystem fileSystem) : IDisposable
{
    private readonly Lock _gate = new();
    private long _started;
    private long _completed;
    private IOException? _failure;

    /// <summary>A stamp for the changes that are complete now. Only a sync that starts later covers them.</summary>
    public long Stamp => Volatile.Read(ref _started);

    /// <summary>Returns whether the changes with this stamp are durable.</summary>
    public bool Covers(long stamp) => Volatile.Read(ref _completed) > stamp;

    /// <summary>Makes the changes with this stamp durable. Blocks.</summary>
    /// <exception cref="IOException">This or an earlier sync failed. The system reports an error only once.</exception>
    public void Sync(long stamp)
    {
        lock (_gate)
        {
            if (Covers(stamp))
            {
                return;
            }

            if (_failure is not null)
            {
                throw new IOException(_failure.Message, _failure.HResult);
            }

            var number = Interlocked.Increment(ref _started);
            try
            {
                fileSystem.Sync();
            }
            catch (IOException e)
            {
                _failure = e;
                throw;
            }

            Volatile.Write(ref _completed, number);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => fileSystem.Dispose();
}
