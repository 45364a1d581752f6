using Barnabas.Base;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The partitions of an incremental fetch session (KIP-227), in serving order. Owned by one fetch from <see cref="TryEnter"/> until
/// <see cref="Leave"/>. A concurrent fetch of the same session is rejected.
/// </summary>
internal sealed class FetchSession(int id, bool usesTopicIds)
{
    private readonly Dictionary<Key, FetchPartition> _index = [];
    private readonly LinkedList<FetchPartition> _order = [];
    private int _entered;

    public int Id { get; } = id;

    /// <summary>Whether the session's requests identify topics by ID (version 13 and later).</summary>
    public bool UsesTopicIds { get; } = usesTopicIds;

    /// <summary>The epoch that the next request must carry.</summary>
    public int Epoch { get; private set; } = 1;

    /// <summary>The monotonic time of the last use, in microseconds. Safe for any thread.</summary>
    public long LastUsedUs { get; set; }

    public int Count => _order.Count;

    /// <summary>The partitions in serving order.</summary>
    public LinkedList<FetchPartition> Partitions => _order;

    /// <summary>Acquires exclusive use of the session. Returns false if another fetch holds it.</summary>
    public bool TryEnter() => Interlocked.CompareExchange(ref _entered, 1, 0) == 0;

    public void Leave() => Volatile.Write(ref _entered, 0);

    /// <summary>Increments the epoch, wrapping around to 1.</summary>
    public void AdvanceEpoch() => Epoch = Epoch == int.MaxValue ? 1 : Epoch + 1;

    /// <summary>Returns the entry of a partition, adding it if necessary.</summary>
    public FetchPartition GetOrAdd(Uuid topicId, ReadOnlySpan<byte> name, int partition)
    {
        var key = Key.From(topicId, name, partition);
        if (!_index.TryGetValue(key, out var entry))
        {
            entry = new FetchPartition
            {
                TopicId = topicId,
                TopicName = name.ToArray(),
                Partition = partition,
            };
            entry.SessionNode = _order.AddLast(entry);
            _index.Add(key, entry);
        }

        return entry;
    }

    /// <summary>Removes a partition if it is in the session.</summary>
    public void Remove(Uuid topicId, ReadOnlySpan<byte> name, int partition)
    {
        if (_index.Remove(Key.From(topicId, name, partition), out var entry))
        {
            _order.Remove(entry.SessionNode!);
        }
    }

    /// <summary>
    /// Moves a partition that returned records to the end of the order, so that a busy partition cannot starve the others.
    /// </summary>
    public void MoveToEnd(FetchPartition partition)
    {
        _order.Remove(partition.SessionNode!);
        _order.AddLast(partition.SessionNode!);
    }

    /// <summary>
    /// Identifies a partition in the session. It is not a tuple, because Native AOT shares a tuple's code across reference types, which
    /// makes comparisons several times slower.
    /// </summary>
    private readonly record struct Key(Uuid TopicId, string Name, int Partition)
    {
        public static Key From(Uuid topicId, ReadOnlySpan<byte> name, int partition) =>
            new(topicId, name.IsEmpty ? "" : System.Text.Encoding.UTF8.GetString(name), partition);
    }
}
