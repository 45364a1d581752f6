using Barnabas.Client;
using Barnabas.Compare.Workloads.Outages.Calculations;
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
    public int CountMissing(double patienceSeconds) =>
        _values.Except(LibrdkafkaProbe.Replay(new(cluster.Servers), Topic, 1, TimeSpan.FromSeconds(patienceSeconds))).Count();

    /// <summary>
    /// Returns the number of replicas whose segments differ from those before the fault, or whose internal logs are corrupt.
    /// </summary>
    public int CountDamagedReplicas() => cluster.Nodes.Count(node => !IsIntact(node));

    /// <summary>Returns the size of the victim's segments that were written after a time.</summary>
    public long GetBytesWrittenSince(DateTime time) =>
        FileDamage
            .ListSegments(cluster.Victim.Data, Folder)
            .Where(path => File.GetLastWriteTimeUtc(path) > time)
            .Sum(path => new FileInfo(path).Length);

    // Whether a broker verifies a batch depends on the page cache, so this observer must not change it.
    private static byte[] ReadLog(BenchBroker node) => [.. FileDamage.ListSegments(node.Data, Folder).SelectMany(Linux.ReadDirectly)];

    private bool IsIntact(BenchBroker node)
    {
        try
        {
            // The pattern omits folders that a broker has set aside under a longer name.
            var internalLogs = FileDamage.ListSegments(node.Data, "__*-?").Concat(FileDamage.ListSegments(node.Data, "__*-??"));
            return ReadLog(node).AsSpan().SequenceEqual(_log) && internalLogs.All(path => Checksums.AreValid(Linux.ReadDirectly(path)));
        }
        catch (IOException)
        {
            // The broker is replacing the files.
            return false;
        }
    }
}
