using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Partitions.Watching;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The partitions of an incremental fetch session (KIP-227). A partition is either active, so that the next fetch visits it, or idle: it
/// has nothing to return, and its watch reports when that may change. Owned by one fetch from <see cref="TryEnter"/> until
/// <see cref="Leave"/>. A concurrent fetch of the same session is rejected.
/// </summary>
internal sealed class FetchSession(int id, bool usesTopicIds)
{
    private const int Entered = 1;
    private const int Closed = 2;
    private const long IdleCountIntervalUs = 5_000_000;
    private const int PartitionBytes = 320;

    private readonly Dictionary<Key, FetchPartition> _index = [];

    // The active partitions that no fetch has taken, and removed partitions.
    private readonly List<FetchPartition> _active = [];
    private FetchContext _context;
    private long _lastRank;
    private long _fetchCount;
    private long _idleCountUs;
    private long _sizeBytes;
    private long _chargedBytes;
    private int _state;

    public int Id { get; } = id;

    /// <summary>Whether the session's requests identify topics by ID (version 13 and later).</summary>
    public bool UsesTopicIds { get; } = usesTopicIds;

    /// <summary>Whether an authorized follower has created the session.</summary>
    public bool IsFollower { get; init; }

    /// <summary>The budget to which the partitions are charged, or null.</summary>
    public StateBudget? Budget { get; init; }

    /// <summary>The change of the session's estimated memory since the last <see cref="Charge"/>.</summary>
    public long UnchargedBytes => _sizeBytes - _chargedBytes;

    /// <summary>The epoch that the next request must carry.</summary>
    public int Epoch { get; private set; } = 1;

    /// <summary>The monotonic time of the last use, in microseconds. Safe for any thread.</summary>
    public long LastUsedUs { get; set; }

    public int Count => _index.Count;

    /// <summary>The number of partitions that the latest fetch has visited.</summary>
    public int VisitedCount { get; private set; }

    /// <summary>The reports of the partitions' watches.</summary>
    public ReplicaChanges Changes { get; } = new();

    /// <summary>The partitions whose high watermarks a follower awaits.</summary>
    public PendingHighWatermarks Pending => field ??= new();

    /// <summary>Acquires exclusive use of the session. Returns false if another fetch holds it, or if it is closed.</summary>
    public bool TryEnter() => Interlocked.CompareExchange(ref _state, Entered, 0) == 0;

    public void Leave()
    {
        if (Interlocked.And(ref _state, ~Entered) == (Entered | Closed))
        {
            Release();
        }
    }

    /// <summary>Ends the session, as soon as no fetch holds it. Safe for any thread.</summary>
    public void Close()
    {
        if (Interlocked.Or(ref _state, Closed) == 0)
        {
            Release();
        }
    }

    /// <summary>Charges the current partitions to the budget, until the session is closed.</summary>
    public void Charge()
    {
        Budget?.Add(UnchargedBytes);
        _chargedBytes = _sizeBytes;
    }

    /// <summary>Increments the epoch, wrapping around to 1.</summary>
    public void AdvanceEpoch() => Epoch = Epoch == int.MaxValue ? 1 : Epoch + 1;

    /// <summary>Activates and returns the entry of a partition, adding it if necessary.</summary>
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
                CountedFetches = _fetchCount,
            };
            MoveToEnd(entry);
            _index.Add(key, entry);
            _sizeBytes += Measure(name);
        }

        Activate(entry);
        return entry;
    }

    /// <summary>Removes a partition if it is in the session.</summary>
    public void Remove(Uuid topicId, ReadOnlySpan<byte> name, int partition)
    {
        if (_index.Remove(Key.From(topicId, name, partition), out var entry))
        {
            entry.IsActive = entry.HasPendingHighWatermark = false;
            entry.CancelWatch();
            _sizeBytes -= Measure(entry.TopicName);
        }
    }

    /// <summary>
    /// Moves a partition that returned records to the end of the order, so that a busy partition cannot starve the others.
    /// </summary>
    public void MoveToEnd(FetchPartition partition) => partition.Rank = ++_lastRank;

    /// <summary>Activates all partitions if the context differs from that of the previous fetch.</summary>
    public void SetContext(in FetchContext context)
    {
        if (!_context.IsEquivalentTo(context))
        {
            _context = context;
            foreach (var partition in _index.Values)
            {
                Activate(partition);
            }
        }
    }

    /// <summary>Makes the current or next fetch visit a partition.</summary>
    public void Activate(FetchPartition partition)
    {
        if (!partition.IsActive)
        {
            partition.IsActive = true;
            _active.Add(partition);
        }
    }

    /// <summary>Adds the active and the changed partitions to a fetch, unless it has them already.</summary>
    public void TakeActive(FetchPartitionReads reads)
    {
        while (Changes.Take() is FetchPartition changed)
        {
            Activate(changed);
        }

        foreach (var partition in CollectionsMarshal.AsSpan(_active))
        {
            if (partition.IsActive)
            {
                reads.Add(partition);
            }
        }

        _active.Clear();
    }

    /// <summary>Ensures that each later change of a fetch's partitions is reported.</summary>
    public void Watch(FetchPartitionReads reads)
    {
        for (var i = 0; i < reads.Count; i++)
        {
            reads.GetPartition(i).Watch(Changes, reads.IsFromReplica);
        }
    }

    /// <summary>Takes back the partitions of a fetch that has ended. Those with nothing to return become idle.</summary>
    public void Return(FetchPartitionReads reads)
    {
        VisitedCount = reads.Count;
        Watch(reads);
        for (var i = 0; i < reads.Count; i++)
        {
            var partition = reads.GetPartition(i);
            partition.IsActive = !reads.IsIdle(partition);
            if (partition.IsActive)
            {
                _active.Add(partition);
            }
            else if (reads.IsFromReplica && partition.SentHighWatermark != partition.Replica!.View.LogEndOffset)
            {
                Pending.Add(partition);
            }
        }
    }

    /// <summary>
    /// Counts a fetch for the partitions that it has not visited, because Kafka's metric includes them. The counts are published every few
    /// seconds, so that their cost does not grow with the traffic.
    /// </summary>
    public void CountIdleFetch(BrokerTraffic traffic, long nowUs)
    {
        _fetchCount++;
        if (nowUs - _idleCountUs < IdleCountIntervalUs)
        {
            return;
        }

        _idleCountUs = nowUs;
        foreach (var partition in _index.Values)
        {
            if (partition.CountedFetches < _fetchCount && partition.Replica is { Failure: null } replica)
            {
                traffic.GetTopic(replica).RecordEmptyFetches(_fetchCount - partition.CountedFetches);
            }

            partition.CountedFetches = _fetchCount;
        }
    }

    // The name is stored both as UTF-8 and as a string.
    private static long Measure(ReadOnlySpan<byte> name) => PartitionBytes + (3L * name.Length);

    private void Release()
    {
        Budget?.Add(-_chargedBytes);
        _chargedBytes = 0;
        foreach (var partition in _index.Values)
        {
            partition.CancelWatch();
        }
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
