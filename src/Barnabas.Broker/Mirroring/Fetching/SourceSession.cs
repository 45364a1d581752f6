using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Broker.Mirroring.Fetching;

using PartitionKey = (Uuid TopicId, int Partition);

/// <summary>
/// The partitions of one fetch connection, from which it builds requests. An incremental request visits only the active partitions: those
/// that have joined, left or been in a response since the last one, and those that were not ready then. Owned by the source's loop.
/// </summary>
internal sealed class SourceSession<TPartition>(OutgoingFetchSession session)
    where TPartition : class, ISessionPartition
{
    private const int MaxPartitionBytes = 8 << 20,
        ShortWaitMs = 20;

    private readonly Dictionary<PartitionKey, TPartition> _partitions = [];

    // What the source's fetch session has. The position is null if the partition has left since the last request.
    private readonly Dictionary<PartitionKey, (TPartition Partition, SourcePosition? Position)> _sent = [];

    // Enumerating a set takes time in proportion to its largest size, so the keys are also queued.
    private readonly Queue<PartitionKey> _active = [];
    private readonly HashSet<PartitionKey> _activeKeys = [];

    // The order in which the partitions have last returned records.
    private readonly Dictionary<PartitionKey, long> _orders = [];
    private long _lastOrder;

    public IReadOnlyCollection<TPartition> Partitions => _partitions.Values;

    /// <summary>The partitions to which a response applies, whether or not it lists them.</summary>
    public IEnumerable<TPartition> Awaited => _sent.Values.Where(IsAwaited).Select(sent => sent.Partition);

    /// <summary>Adds a partition, which the next request includes.</summary>
    public void Add(TPartition partition)
    {
        _partitions[partition.Key] = partition;
        Activate(partition.Key);
    }

    /// <summary>Removes a partition. The response in flight does not apply to it, even if it joins again.</summary>
    public void Remove(TPartition partition)
    {
        _partitions.Remove(partition.Key);
        _orders.Remove(partition.Key);
        if (_sent.ContainsKey(partition.Key))
        {
            _sent[partition.Key] = (partition, null);
            Activate(partition.Key);
        }
    }

    /// <summary>Records that a response lists a partition. Returns the partition, or null if the response does not apply to it.</summary>
    public TPartition? Accept(PartitionKey key, bool hasRecords)
    {
        if (!_sent.TryGetValue(key, out var sent) || !IsAwaited(sent))
        {
            return null;
        }

        if (hasRecords)
        {
            _orders[key] = ++_lastOrder;
        }

        Activate(key);
        return sent.Partition;
    }

    /// <summary>Returns the next request, or null if no partition is ready.</summary>
    public FetchRequest? BuildRequest(int maxWaitMs, int maxBytes)
    {
        var busyCount = 0;
        var hasRejoined = false;
        foreach (var key in _active)
        {
            if (!_partitions.TryGetValue(key, out var partition))
            {
                continue;
            }

            if (partition.Gap is { } gap)
            {
                return BuildGapRequest(partition, gap);
            }

            busyCount += partition.IsReady ? 0 : 1;
            hasRejoined |= _sent.TryGetValue(key, out var sent) && sent.Position is null;
        }

        if (busyCount == _partitions.Count)
        {
            return null;
        }

        // The source does not repeat a high watermark within a session, so a partition that has joined again needs a new session.
        if (!session.IsIncremental || hasRejoined)
        {
            Restart();
        }

        var request = new FetchRequest
        {
            MaxWaitMs = busyCount > 0 ? ShortWaitMs : maxWaitMs,
            MinBytes = 1,
            MaxBytes = maxBytes,
        };
        for (var remaining = _active.Count; remaining > 0; remaining--)
        {
            var key = _active.Dequeue();
            _activeKeys.Remove(key);
            WriteChange(request, key);
        }

        session.Complete(request);
        return request;
    }

    private static bool IsAwaited((TPartition Partition, SourcePosition? Position) sent) =>
        sent.Position is not null && sent.Partition.IsReady;

    // In the session, other partitions could use up the response. Only a response of the session starts checks, so they cannot starve it.
    private static FetchRequest BuildGapRequest(TPartition partition, GapCheck gap) =>
        new()
        {
            MaxWaitMs = 0,
            MinBytes = 1,
            MaxBytes = gap.MaxBytes,
            SessionEpoch = OutgoingFetchSession.NoSessionEpoch,
            Topics = [new() { TopicId = partition.Key.TopicId, Partitions = [BuildPartitionRequest(partition, gap.MaxBytes)] }],
        };

    private static FetchRequest.FetchPartition BuildPartitionRequest(TPartition partition, int maxBytes)
    {
        var position = partition.Position;
        return new FetchRequest.FetchPartition
        {
            Partition = partition.Key.Partition,
            CurrentLeaderEpoch = position.LeaderEpoch,
            FetchOffset = position.Offset,
            LastFetchedEpoch = position.LastEpoch,
            PartitionMaxBytes = maxBytes,
        };
    }

    private void Restart()
    {
        session.Restart();
        _sent.Clear();

        // Partitions that have just returned records come last, because they could otherwise fill every response.
        _active.Clear();
        _activeKeys.Clear();
        foreach (var key in _partitions.Keys.OrderBy(key => _orders.GetValueOrDefault(key)))
        {
            Activate(key);
        }
    }

    private void WriteChange(FetchRequest request, PartitionKey key)
    {
        var partition = _partitions.GetValueOrDefault(key);
        if (partition is not { IsReady: true })
        {
            if (_sent.Remove(key))
            {
                session.Forget(request, key.TopicId, key.Partition);
            }

            if (partition is not null)
            {
                Activate(key);
            }
        }
        else if (_sent.GetValueOrDefault(key).Position != partition.Position)
        {
            _sent[key] = (partition, partition.Position);
            session.Add(request, key.TopicId, BuildPartitionRequest(partition, MaxPartitionBytes));
        }
    }

    private void Activate(PartitionKey key)
    {
        if (_activeKeys.Add(key))
        {
            _active.Enqueue(key);
        }
    }
}
