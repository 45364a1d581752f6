using Barnabas.Base.Seams;
using Barnabas.Client.Connections;
using Barnabas.Client.Partitioners;

namespace Barnabas.Client.Producing;

/// <summary>The partition queues of one topic, and its partitioner. Any thread may use it; only the loop adds partitions.</summary>
internal sealed class TopicQueues
{
    private readonly Lock _lock = new();
    private readonly BatchSender _sender;
    private readonly RecordPartitioner _partitioner;
    private readonly KeylessPartitioner _keyless;
    private long[] _queuedBytes = [];
    private volatile long[] _choosableBytes = [];
    private volatile PartitionQueue[] _partitions = [];
    private volatile bool _isPaused;

    public TopicQueues(string name, BatchSender sender, ProducerSettings settings)
    {
        Name = name;
        _sender = sender;
        _partitioner = new RecordPartitioner(name, settings);
        _keyless = new KeylessPartitioner(
            settings.KeylessSpread,
            settings.BatchBytes,
            new Randomness((ulong)ClientPlatform.Current.Random.NextInt64())
        );
    }

    public string Name { get; }

    /// <summary>Whether new records must wait in <see cref="UnroutedRecords"/>, so that they cannot overtake the records there.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    /// <summary>The queues, indexed by partition. The array is replaced, never modified.</summary>
    public PartitionQueue[] Partitions => _partitions;

    /// <summary>
    /// All queues, including surplus ones from before the topic was recreated with fewer partitions, which may still hold records. Owned by
    /// the loop.
    /// </summary>
    public List<PartitionQueue> All { get; } = [];

    /// <summary>Applies the partition count and leader availability from the metadata. Call it on the loop.</summary>
    public void ApplyMetadata(TopicView view)
    {
        while (All.Count < view.Partitions.Length)
        {
            All.Add(new PartitionQueue(_sender, this, All.Count));
        }

        var partitions = Partitions.Length == view.Partitions.Length ? Partitions : [.. All.Take(view.Partitions.Length)];
        lock (_lock)
        {
            Array.Resize(ref _queuedBytes, All.Count);
            var choosableBytes = new long[All.Count];
            for (var i = 0; i < view.Partitions.Length; i++)
            {
                choosableBytes[i] = view.Partitions[i].Leader >= 0 ? _queuedBytes[i] : -1;
            }

            _choosableBytes = choosableBytes;
        }

        _partitions = partitions;
    }

    /// <summary>Chooses a partition by the record's key, by its ID, or by the strategy for records that have neither.</summary>
    /// <returns>The partition's queue, or null if the application's partitioner has failed.</returns>
    public PartitionQueue? Choose(in SerializedRecord record, out CallFailure? failure)
    {
        var partitions = Partitions;
        var chosen = _partitioner.Choose(record, partitions.Length, out failure);
        if (failure is not null)
        {
            return null;
        }

        if (chosen < 0)
        {
            // Taking the lock for each small record would cost a fifth of its time.
            chosen = _keyless.FindSticky(_choosableBytes.AsSpan(0, partitions.Length));
            if (chosen < 0)
            {
                lock (_lock)
                {
                    chosen = _keyless.Next(_choosableBytes.AsSpan(0, partitions.Length));
                }
            }

            _keyless.OnAppended(record.MaxSize);
        }

        return partitions[chosen];
    }

    /// <summary>Adjusts the queued bytes of a partition.</summary>
    public void AddQueuedBytes(int partition, int bytes)
    {
        lock (_lock)
        {
            _queuedBytes[partition] += bytes;
            if (_choosableBytes[partition] >= 0)
            {
                _choosableBytes[partition] = _queuedBytes[partition];
            }
        }
    }
}
