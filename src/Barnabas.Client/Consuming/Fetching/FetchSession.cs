using Barnabas.Base;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>What a broker was last told of a partition.</summary>
internal readonly record struct Asked(
    AssignedPartition Assigned, PartitionRun Run, Uuid TopicId, long Offset, int Epoch, int LeaderEpoch, bool IsLeader);

/// <summary>
/// What a broker remembers of the fetches before, so that each one names only what has changed. Owned by the client's loop.
/// </summary>
internal sealed class FetchSession
{
    private readonly Dictionary<TopicPartition, Asked> _told = [];
    private readonly Dictionary<Uuid, string> _names = [];
    private int _id, _epoch;

    /// <summary>Puts into the request what the broker does not know yet. Topics get both name and id; the version selects one.</summary>
    public void Write(FetchRequest request, Dictionary<TopicPartition, Asked> wanted, int partitionBytesMax)
    {
        // A session cannot replace a topic with another one of the same name.
        if (_id == 0 || wanted.Any(each => _told.TryGetValue(each.Key, out var told) && told.TopicId != each.Value.TopicId))
        {
            _told.Clear();
            (_id, _epoch) = (0, 0);
        }

        (request.SessionId, request.SessionEpoch) = (_id, _epoch);
        var changed = wanted.Where(each => !_told.TryGetValue(each.Key, out var told) || told != each.Value);
        foreach (var topic in changed.GroupBy(each => (each.Key.Topic, each.Value.TopicId)))
        {
            request.Topics.Add(new FetchRequest.FetchTopic
            {
                Topic = topic.Key.Topic, TopicId = topic.Key.TopicId,
                Partitions = [.. topic.Select(each => new FetchRequest.FetchPartition
                {
                    Partition = each.Key.Partition, CurrentLeaderEpoch = each.Value.LeaderEpoch, FetchOffset = each.Value.Offset,
                    LastFetchedEpoch = each.Value.Epoch, PartitionMaxBytes = partitionBytesMax,
                })],
            });
        }

        foreach (var topic in _told.Where(each => !wanted.ContainsKey(each.Key)).GroupBy(each => (each.Key.Topic, each.Value.TopicId)))
        {
            request.ForgottenTopicsData.Add(new FetchRequest.ForgottenTopic
            {
                Topic = topic.Key.Topic, TopicId = topic.Key.TopicId, Partitions = [.. topic.Select(each => each.Key.Partition)],
            });
        }

        _told.Clear();
        _names.Clear();
        foreach (var (at, asked) in wanted)
        {
            _told.Add(at, asked);
            _names[asked.TopicId] = at.Topic;
        }
    }

    /// <summary>The partitions of the last request.</summary>
    public IEnumerable<Asked> Partitions => _told.Values;

    /// <summary>What the broker was told of a partition that it answers for.</summary>
    public bool TryFind(in PartitionAnswer answer, out Asked asked) =>
        _told.TryGetValue(new TopicPartition(answer.Topic ?? _names.GetValueOrDefault(answer.TopicId, ""), answer.Partition), out asked);

    /// <summary>The broker answered; <paramref name="id"/> is 0 when it keeps no session.</summary>
    public void Answered(int id)
    {
        _id = id;
        _epoch = id == 0 ? 0 : _epoch == int.MaxValue ? 1 : _epoch + 1;
    }

    /// <summary>What the broker remembers is not known, or nothing: the next fetch says everything.</summary>
    public void Reset() => _id = 0;
}
