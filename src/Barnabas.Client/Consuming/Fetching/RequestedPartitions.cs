using Barnabas.Base;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>The state of a partition in a fetch request.</summary>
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
/// The partitions to fetch from one broker, and those that its fetch session has. An incremental request visits only the partitions that
/// were set or removed since the last request. Owned by the client's loop.
/// </summary>
internal sealed class RequestedPartitions
{
    private readonly Dictionary<TopicPartition, Entry> _entries = [];
    private readonly Dictionary<(Uuid TopicId, int Partition), Entry> _sentById = [];
    private readonly List<Entry> _changed = [];

    /// <summary>The number of partitions that the next request covers.</summary>
    public int WantedCount { get; private set; }

    /// <summary>Whether all partitions of the last request have a topic ID.</summary>
    public bool HasTopicIds { get; private set; }

    /// <summary>How often a partition was examined to build a request.</summary>
    public long VisitCount { get; private set; }

    /// <summary>The partitions of the last request.</summary>
    public IEnumerable<RequestedPartition> Partitions => _entries.Values.Select(entry => entry.Sent).OfType<RequestedPartition>();

    /// <summary>Adds or updates a partition for the next request.</summary>
    public void Set(in RequestedPartition wanted)
    {
        var partition = wanted.Assigned.TopicPartition;
        if (!_entries.TryGetValue(partition, out var entry))
        {
            _entries[partition] = entry = new Entry(partition);
        }

        WantedCount += entry.Wanted is null ? 1 : 0;
        Change(entry, wanted);
    }

    /// <summary>Removes a partition with the next request, unless a later assignment of that partition has replaced it.</summary>
    public void Remove(AssignedPartition assigned)
    {
        if (_entries.TryGetValue(assigned.TopicPartition, out var entry) && entry.Wanted?.Assigned == assigned)
        {
            WantedCount--;
            Change(entry, null);
        }
    }

    /// <summary>
    /// Adds the changed and removed partitions to a request. Topics get both name and ID; the request version selects one.
    /// </summary>
    /// <param name="session">The session.</param>
    /// <param name="request">The request.</param>
    /// <param name="maxPartitionBytes">The limit of each partition in the response.</param>
    /// <param name="reportsNewRuns">Whether the response must include a new run's partition, which a session omits if it is idle.</param>
    public void Write(OutgoingFetchSession session, FetchRequest request, int maxPartitionBytes, bool reportsNewRuns)
    {
        // Start a new session if there is none, or if a topic was recreated: a session cannot change the ID of a topic.
        if (
            !session.IsIncremental
            || _changed.Exists(entry => entry.IsRecreated)
            || (reportsNewRuns && _changed.Exists(entry => entry.HasNewRun))
        )
        {
            session.Restart();
            _sentById.Clear();
            _changed.Clear();
            _changed.AddRange(_entries.Values);
            _changed.ForEach(entry => entry.Sent = null);
        }

        _changed.Sort(static (a, b) => Nullable.Compare(a.Wanted?.Assigned.Order, b.Wanted?.Assigned.Order));
        foreach (var entry in _changed)
        {
            VisitCount++;
            WriteChange(session, request, entry, maxPartitionBytes);
            entry.Sent = entry.Wanted;
            entry.IsChanged = false;
        }

        _changed.Clear();
        HasTopicIds = _sentById.Count == WantedCount;
        session.Complete(request);
    }

    /// <summary>Finds the requested state of a partition in the response.</summary>
    public bool TryFind(in FetchedPartitionResult result, out RequestedPartition requested)
    {
        var entry = result.Topic is { } name
            ? _entries.GetValueOrDefault(new TopicPartition(name, result.Partition))
            : _sentById.GetValueOrDefault((result.TopicId, result.Partition));
        requested = entry?.Sent ?? default;
        return entry?.Sent is not null;
    }

    private void Change(Entry entry, RequestedPartition? wanted)
    {
        entry.Wanted = wanted;
        if (!entry.IsChanged)
        {
            entry.IsChanged = true;
            _changed.Add(entry);
        }
    }

    private void WriteChange(OutgoingFetchSession session, FetchRequest request, Entry entry, int maxPartitionBytes)
    {
        var partition = entry.Partition;
        if (entry.Wanted is not { } wanted)
        {
            _entries.Remove(partition);
            if (entry.Sent is { } sent)
            {
                _sentById.Remove((sent.TopicId, partition.Partition));
                session.Forget(request, sent.TopicId, partition.Partition, partition.Topic);
            }
        }
        else if (entry.Sent != wanted)
        {
            var fetched = new FetchRequest.FetchPartition
            {
                Partition = partition.Partition,
                CurrentLeaderEpoch = wanted.LeaderEpoch,
                FetchOffset = wanted.Offset,
                LastFetchedEpoch = wanted.Epoch,
                PartitionMaxBytes = maxPartitionBytes,
            };
            session.Add(request, wanted.TopicId, fetched, partition.Topic);
            if (wanted.TopicId != Uuid.Zero)
            {
                _sentById[(wanted.TopicId, partition.Partition)] = entry;
            }
        }
    }

    /// <summary>A partition's state in the next request and in the last one. Null means that the request does not cover it.</summary>
    private sealed class Entry(TopicPartition partition)
    {
        public TopicPartition Partition => partition;

        public RequestedPartition? Wanted { get; set; }

        public RequestedPartition? Sent { get; set; }

        public bool IsChanged { get; set; }

        public bool HasNewRun => Wanted is { } wanted && Sent is { } sent && wanted.Run != sent.Run;

        public bool IsRecreated => Wanted is { } wanted && Sent is { } sent && wanted.TopicId != sent.TopicId;
    }
}
