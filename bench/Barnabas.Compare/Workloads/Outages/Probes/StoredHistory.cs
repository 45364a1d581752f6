using Barnabas.Client;
using Barnabas.Compare.Workloads.Outages.Lab;

namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>A partition with several sealed segments, which the outages with damaged files use. Thread-safe once it is written.</summary>
internal sealed class StoredHistory(LabCluster cluster)
{
    /// <summary>The name of the partition's folder.</summary>
    public const string Folder = $"{Topic}-0";

    private const string Topic = "history";

    private readonly string[] _values = [.. Enumerable.Range(0, 16_000).Select(ProbeLedger.CreateValue)];
    private byte[] _log = [];

    /// <summary>Creates the topic, and writes its records.</summary>
    public async Task WriteAsync(BenchBroker leader)
    {
        await cluster.CreateTopicAsync(Topic, [leader], new() { ["segment.bytes"] = $"{1 << 20}" });
        await using var producer = new Producer<string?, string>(new() { BootstrapServers = cluster.Servers });
        foreach (var chunk in _values.Chunk(50))
        {
            await Task.WhenAll(chunk.Select(value => producer.SendAsync(Topic, null, value).AsTask()));
        }

        _log = ReadLog(leader);
    }

    /// <summary>Returns the number of records that a new consumer does not receive intact.</summary>
    public int CountMissing() => _values.Except(LibrdkafkaProbe.Replay(cluster.Servers, Topic, 1, TimeSpan.FromSeconds(3))).Count();

    /// <summary>Returns the number of replicas whose segments differ from those before the fault.</summary>
    public int CountDamagedReplicas() => cluster.Nodes.Count(node => !ReadLog(node).SequenceEqual(_log));

    private static byte[] ReadLog(BenchBroker node)
    {
        try
        {
            // A read through the page cache would change what the broker's own reads find there.
            var segments = FileDamage.ListSegments(node.Data, Folder);
            var wasCached = Array.ConvertAll(segments, segment => Linux.GetCachedBytes(segment) > 0);
            byte[] log = [.. segments.SelectMany(File.ReadAllBytes)];
            Array.ForEach([.. segments.Where((_, index) => !wasCached[index])], Linux.Evict);
            return log;
        }
        catch (IOException)
        {
            // The broker is replacing the files.
            return [];
        }
    }
}
