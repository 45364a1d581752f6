using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Simulation.Features.Clients;

/// <summary>A consumer's incremental fetch session with one broker. Owned by the consumer's loop.</summary>
internal sealed class ConsumerSession
{
    private readonly OutgoingFetchSession _session = new();
    private readonly Dictionary<(Uuid TopicId, int Partition), long> _sentOffsets = [];

    /// <summary>Adds a full request to the session, and removes the partitions whose offsets the broker already has.</summary>
    public void Reduce(FetchRequest request)
    {
        foreach (var topic in request.Topics)
        {
            topic.Partitions.RemoveAll(each => _session.IsIncremental && _sentOffsets[(topic.TopicId, each.Partition)] == each.FetchOffset);
            topic.Partitions.ForEach(each => _sentOffsets[(topic.TopicId, each.Partition)] = each.FetchOffset);
        }

        request.Topics.RemoveAll(topic => topic.Partitions.Count == 0);
        _session.Complete(request);
    }

    public void OnResponse(FetchResponse? response)
    {
        if (response?.ErrorCode == ErrorCode.None)
        {
            _session.OnResponse(response.SessionId);
        }
        else
        {
            _session.Restart();
        }
    }
}
