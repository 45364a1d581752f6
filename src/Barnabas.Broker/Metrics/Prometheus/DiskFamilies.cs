using Barnabas.Log.Directories;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The space of the data directories. A failed or hung disk has no sample. Owned by the scrapes, which are serialized.</summary>
internal sealed class DiskFamilies(IReadOnlyList<LogDirectory> directories)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private static readonly MetricFamily<Space>[] Families =
    [
        new("barnabas_disk_free_bytes", MetricKind.Gauge, space => space.FreeBytes, "Usable space in the directory's file system"),
        new("barnabas_disk_size_bytes", MetricKind.Gauge, space => space.SizeBytes, "Size of the directory's file system"),
    ];

    private readonly Task<Space?>[] _queries = [.. directories.Select(_ => Task.FromResult<Space?>(null))];

    public async Task WriteAsync(PrometheusText text)
    {
        foreach (var (index, directory) in directories.Index())
        {
            // A hung disk occupies one thread, however many scrapes follow.
            if (_queries[index].IsCompleted)
            {
                _queries[index] = Task.Run(() => Measure(directory));
            }
        }

        await ((Task)Task.WhenAll(_queries)).WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var spaces = await Task.WhenAll(_queries.Where(query => query.IsCompleted)).ConfigureAwait(false);
        foreach (var family in Families)
        {
            family.Write(text, spaces.OfType<Space>(), space => MetricLabels.Create(("directory", space.Path)));
        }
    }

    private static Space? Measure(LogDirectory directory)
    {
        try
        {
            var (free, size) = directory.GetSpace();
            return new Space(directory.Path, free, size);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private sealed record Space(string Path, long FreeBytes, long SizeBytes);
}
