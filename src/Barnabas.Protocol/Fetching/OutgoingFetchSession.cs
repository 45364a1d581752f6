using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Protocol.Fetching;

/// <summary>
/// The fetcher's side of an incremental fetch session (KIP-227). It tracks the ID and epoch, and writes the changes into requests. The
/// fetcher decides what has changed, so the session does no work for an idle partition. Owned by the fetcher's loop.
/// </summary>
public sealed class OutgoingFetchSession
{
    /// <summary>The epoch of a request outside of any session.</summary>
    public const int NoSessionEpoch = -1;

    // The entries of the request that is being built.
    private readonly Dictionary<(Uuid Id, string Name), FetchRequest.FetchTopic> _fetched = [];
    private readonly Dictionary<(Uuid Id, string Name), FetchRequest.ForgottenTopic> _forgotten = [];
    private int _id,
        _epoch;

    /// <summary>Whether the next request lists only changes. Otherwise, it must list all partitions.</summary>
    public bool IsIncremental => _epoch > 0;

    /// <summary>The session ID and epoch of the next request, for a fetcher that encodes it without <see cref="Complete"/>.</summary>
    public (int Id, int Epoch) Next => (_id, _epoch);

    /// <summary>Returns whether an error means that the broker has lost the session, so that a full fetch can succeed.</summary>
    public static bool IsSessionLost(ErrorCode error) => error is ErrorCode.FetchSessionIdNotFound or ErrorCode.InvalidFetchSessionEpoch;

    /// <summary>Adds a new or changed partition to a request. Only versions without topic IDs need the topic's name.</summary>
    public void Add(FetchRequest request, Uuid topicId, FetchRequest.FetchPartition partition, string topicName = "")
    {
        // The broker fills the response to a full request in order, so grouping by topic would undo the fetcher's rotation.
        if (!_fetched.TryGetValue((topicId, topicName), out var topic) || (!IsIncremental && topic != request.Topics[^1]))
        {
            topic = new FetchRequest.FetchTopic { TopicId = topicId, Topic = topicName };
            _fetched[(topicId, topicName)] = topic;
            request.Topics.Add(topic);
        }

        topic.Partitions.Add(partition);
    }

    /// <summary>Lets a request remove a partition from the session.</summary>
    public void Forget(FetchRequest request, Uuid topicId, int partition, string topicName = "")
    {
        if (!_forgotten.TryGetValue((topicId, topicName), out var topic))
        {
            topic = new FetchRequest.ForgottenTopic { TopicId = topicId, Topic = topicName };
            _forgotten[(topicId, topicName)] = topic;
            request.ForgottenTopicsData.Add(topic);
        }

        topic.Partitions.Add(partition);
    }

    /// <summary>Gives a request the session's ID and epoch. Each request must be completed before the next one is built.</summary>
    public void Complete(FetchRequest request)
    {
        request.SessionId = _id;
        request.SessionEpoch = _epoch;

        // Clearing a dictionary takes time in proportion to its capacity, which the last full fetch has determined.
        foreach (var topic in request.Topics)
        {
            _fetched.Remove((topic.TopicId, topic.Topic));
        }

        foreach (var topic in request.ForgottenTopicsData)
        {
            _forgotten.Remove((topic.TopicId, topic.Topic));
        }
    }

    /// <summary>Advances the epoch after a successful response. <paramref name="id"/> is 0 if the broker created no session.</summary>
    public void OnResponse(int id)
    {
        _id = id;
        _epoch = id == 0 ? 0 : (_epoch % int.MaxValue) + 1;
    }

    /// <summary>Lets the next request close the broker's session, which would otherwise keep its slot, and create a new one.</summary>
    public void Restart() => _epoch = 0;
}
