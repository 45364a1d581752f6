using Barnabas.Base;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The partitions of an incremental fetch session (KIP-227) in the order in which they are served. Owned by the fetch that won
/// <see cref="TryEnter"/>, until it calls <see cref="Leave"/>; a second fetch of the same session meanwhile is refused.
/// </summary>
internal sealed class FetchSession(int id, bool usesTopicIds)
{
    private readonly Dictionary<Key, FetchPartition> _index = [];
    private readonly LinkedList<FetchPartition> _order = [];
    private int _entered;

    public int Id { get; } = id;

    /// <summary>True when the session's requests name topics by id (version 13 and later).</summary>
    public bool UsesTopicIds { get; } = usesTopicIds;

    /// <summary>The epoch that the next request must carry.</summary>
    public int Epoch { get; private set; } = 1;

    /// <summary>Monotonic microseconds of the last use. Any thread.</summary>
    public long LastUsedUs { get; set; }

    public int Count => _order.Count;

    /// <summary>Partitions in the order in which they are served.</summary>
    public LinkedList<FetchPartition> Partitions => _order;

    /// <summary>True for the one fetch that may use the session now.</summary>
    public bool TryEnter() => Interlocked.CompareExchange(ref _entered, 1, 0) == 0;

    public void Leave() => Volatile.Write(ref _entered, 0);

    /// <summary>The epoch after this one: 1 follows the largest.</summary>
    public void AdvanceEpoch() => Epoch = Epoch == int.MaxValue ? 1 : Epoch + 1;

    /// <summary>Adds a partition or changes what is wanted of it.</summary>
    public FetchPartition Want(Uuid topicId, ReadOnlySpan<byte> name, int partition)
    {
        var key = Key.Of(topicId, name, partition);
        if (!_index.TryGetValue(key, out var wanted))
        {
            wanted = new FetchPartition { TopicId = topicId, TopicName = name.ToArray(), Partition = partition };
            wanted.InSession = _order.AddLast(wanted);
            _index.Add(key, wanted);
        }

        return wanted;
    }

    /// <summary>Takes a partition out; nothing if it is not in.</summary>
    public void Forget(Uuid topicId, ReadOnlySpan<byte> name, int partition)
    {
        if (_index.Remove(Key.Of(topicId, name, partition), out var wanted))
        {
            _order.Remove(wanted.InSession!);
        }
    }

    /// <summary>Puts a partition of this session that was served last in line, so that one busy partition cannot starve the others.</summary>
    public void MoveToEnd(FetchPartition partition)
    {
        _order.Remove(partition.InSession!);
        _order.AddLast(partition.InSession!);
    }

    /// <summary>No tuple, whose code the native program shares among all classes: that takes many times as long to compare.</summary>
    private readonly record struct Key(Uuid TopicId, string Name, int Partition)
    {
        public static Key Of(Uuid topicId, ReadOnlySpan<byte> name, int partition) =>
            new(topicId, name.IsEmpty ? "" : System.Text.Encoding.UTF8.GetString(name), partition);
    }
}
