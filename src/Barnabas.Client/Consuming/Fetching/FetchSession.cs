using Barnabas.Base;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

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
/// The client side of an incremental fetch session (KIP-227), in which a request lists only changes. Owned by the client's loop.
/// </summary>
internal sealed class FetchSession
{
    private readonly Dictionary<TopicPartition, RequestedPartition> _sent = [];
    private readonly Dictionary<Uuid, string> _names = [];
    private int _id,
        _epoch;

    /// <summary>
    /// Adds the changed and removed partitions to a request. Topics get both name and ID; the request version selects one.
    /// </summary>
    public void Write(FetchRequest request, Dictionary<TopicPartition, RequestedPartition> wanted, int maxPartitionBytes)
    {
        // Start a new session if there is none, or if a topic was recreated: a session cannot change the ID of a topic.
        if (_id == 0 || wanted.Any(each => _sent.TryGetValue(each.Key, out var sent) && sent.TopicId != each.Value.TopicId))
        {
            _sent.Clear();
            _id = 0;
            _epoch = 0;
        }

        request.SessionId = _id;
        request.SessionEpoch = _epoch;
        var changed = wanted.Where(each => !_sent.TryGetValue(each.Key, out var sent) || sent != each.Value);
        foreach (var topic in changed.GroupBy(each => (each.Key.Topic, each.Value.TopicId)))
        {
            request.Topics.Add(
                new FetchRequest.FetchTopic
                {
                    Topic = topic.Key.Topic,
                    TopicId = topic.Key.TopicId,
                    Partitions =
                    [
                        .. topic.Select(each => new FetchRequest.FetchPartition
                        {
                            Partition = each.Key.Partition,
                            CurrentLeaderEpoch = each.Value.LeaderEpoch,
                            FetchOffset = each.Value.Offset,
                            LastFetchedEpoch = each.Value.Epoch,
                            PartitionMaxBytes = maxPartitionBytes,
                        }),
                    ],
                }
            );
        }

        foreach (var topic in _sent.Where(each => !wanted.ContainsKey(each.Key)).GroupBy(each => (each.Key.Topic, each.Value.TopicId)))
        {
            request.ForgottenTopicsData.Add(
                new FetchRequest.ForgottenTopic
                {
                    Topic = topic.Key.Topic,
                    TopicId = topic.Key.TopicId,
                    Partitions = [.. topic.Select(each => each.Key.Partition)],
                }
            );
        }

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

    /// <summary>Advances the session epoch after a response. <paramref name="id"/> is 0 if the broker created no session.</summary>
    public void OnResponse(int id)
    {
        _id = id;
        _epoch =
            id == 0 ? 0
            : _epoch == int.MaxValue ? 1
            : _epoch + 1;
    }

    /// <summary>Discards the session, so that the next request is a full fetch.</summary>
    public void Reset() => _id = 0;
}
