using Barnabas.Base;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>The state of a partition as it was last sent in a fetch request.</summary>
internal readonly record struct RequestedPartition(
    AssignedPartition Assigned,
    PartitionRun Run,
    Uuid TopicId,
    long Offset,
    int Epoch,
    int LeaderEpoch,
    bool IsLeader
);

/// <summary>
/// The partitions that a broker's fetch session has, from which the changes of the next request follow. Owned by the client's loop.
/// </summary>
internal sealed class RequestedPartitions
{
    private readonly Dictionary<TopicPartition, RequestedPartition> _sent = [];
    private readonly Dictionary<Uuid, string> _names = [];

    /// <summary>
    /// Adds the changed and removed partitions to a request. Topics get both name and ID; the request version selects one.
    /// </summary>
    public void Write(
        OutgoingFetchSession session,
        FetchRequest request,
        Dictionary<TopicPartition, RequestedPartition> wanted,
        int maxPartitionBytes
    )
    {
        // Start a new session if there is none, or if a topic was recreated: a session cannot change the ID of a topic.
        if (!session.IsIncremental || wanted.Any(each => _sent.TryGetValue(each.Key, out var sent) && sent.TopicId != each.Value.TopicId))
        {
            _sent.Clear();
            session.Reset();
        }

        foreach (var (partition, requested) in wanted)
        {
            if (!_sent.TryGetValue(partition, out var sent) || sent != requested)
            {
                var fetched = new FetchRequest.FetchPartition
                {
                    Partition = partition.Partition,
                    CurrentLeaderEpoch = requested.LeaderEpoch,
                    FetchOffset = requested.Offset,
                    LastFetchedEpoch = requested.Epoch,
                    PartitionMaxBytes = maxPartitionBytes,
                };
                session.Add(request, requested.TopicId, fetched, partition.Topic);
            }
        }

        foreach (var (partition, sent) in _sent)
        {
            if (!wanted.ContainsKey(partition))
            {
                session.Forget(request, sent.TopicId, partition.Partition, partition.Topic);
            }
        }

        session.Complete(request);
        _sent.Clear();
        _names.Clear();
        foreach (var (partition, requested) in wanted)
        {
            _sent.Add(partition, requested);
            _names[requested.TopicId] = partition.Topic;
        }
    }

    /// <summary>The partitions of the last request.</summary>
    public IEnumerable<RequestedPartition> Partitions => _sent.Values;

    /// <summary>Finds the requested state of a partition in the response.</summary>
    public bool TryFind(in FetchedPartitionResult result, out RequestedPartition requested) =>
        _sent.TryGetValue(
            new TopicPartition(result.Topic ?? _names.GetValueOrDefault(result.TopicId, ""), result.Partition),
            out requested
        );
}
