using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Bounds the downloads of a fetch with many remote partitions. A response has only a few of them, so the caches would evict the chunks of
/// the others before their turn. Stateless.
/// </summary>
internal static class RemoteFetchWindow
{
    /// <summary>The remote partitions with records in one response. Each holds a chunk until the client has received them.</summary>
    public const int MaxResponsePartitions = 4;

    // The default caches hold the read-ahead of this many partitions.
    private const int MaxReadAheadPartitions = 16;

    /// <summary>Requests the chunks for two responses of a wide fetch, and returns what its reads may download besides.</summary>
    public static RemoteLoad Fill(List<FetchPartition> remote, ReadLimit limit)
    {
        if (remote.Count <= MaxReadAheadPartitions)
        {
            return RemoteLoad.Ahead;
        }

        // A partition that fails, or that waits for its metadata, must not keep the others waiting.
        var results = remote.ConvertAll(partition => Probe(partition, RemoteLoad.None));
        var requested = remote
            .Where((partition, i) => results[i] is { IsNotRequested: false, Error: ErrorCode.None } && HasMetadata(partition.Replica!))
            .Count();
        foreach (var partition in remote.Where((_, i) => results[i].IsNotRequested).Take((2 * MaxResponsePartitions) - requested))
        {
            Probe(partition, RemoteLoad.Chunk);
        }

        return RemoteLoad.None;

        ReadResult Probe(FetchPartition partition, RemoteLoad load) =>
            PartitionReader.Probe(partition.Replica!, partition.Replica!.View, partition.FetchOffset, limit, load);
    }

    private static bool HasMetadata(Replica replica) => PartitionReader.FindRemote(replica)?.FindUploadedEnd(replica.View) is not null;
}
