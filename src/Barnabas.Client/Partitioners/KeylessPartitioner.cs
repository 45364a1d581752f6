using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Client.Partitioners;

/// <summary>The partitioning strategy for records without a key.</summary>
public enum KeylessSpread
{
    /// <summary>Fills a batch for one partition before choosing another, which yields larger batches and fewer requests.</summary>
    Sticky,

    /// <summary>Sends each record to the next partition in turn.</summary>
    RoundRobin,

    /// <summary>
    /// Sends all of them to the partition of the empty key, as librdkafka's <c>consistent</c>, <c>murmur2</c> and <c>fnv1a</c> do. With
    /// <see cref="KeyHash.None"/>, it is the same as <see cref="Sticky"/>.
    /// </summary>
    SinglePartition,
}

/// <summary>
/// Chooses the partition for a topic's records without a key. Only one thread at a time may call <see cref="Next"/>. The other members are
/// safe on any thread, because a lost update of the byte count only moves the next switch.
/// </summary>
/// <param name="spread">The strategy.</param>
/// <param name="batchBytes">The number of bytes after which the sticky strategy switches partitions.</param>
/// <param name="random">The source of randomness.</param>
internal sealed class KeylessPartitioner(KeylessSpread spread, int batchBytes, Randomness random)
{
    private int _current = -1;
    private long _bytes;

    /// <summary>Returns the partition for the next record.</summary>
    /// <param name="queuedBytes">The queued bytes of each partition, or -1 for a partition without a leader. Partitions with a longer queue
    /// are chosen less often.</param>
    public int Next(ReadOnlySpan<long> queuedBytes)
    {
        Check.That(queuedBytes.Length > 0);
        if (spread == KeylessSpread.RoundRobin)
        {
            _current = GetNextWithLeader(_current < 0 ? random.Next(queuedBytes.Length) : _current, queuedBytes);
        }
        else if (FindSticky(queuedBytes) < 0)
        {
            _current = ChooseWeighted(queuedBytes);
            _bytes = 0;
        }

        return _current;
    }

    /// <summary>Returns the partition at which the sticky strategy stays, or -1 if <see cref="Next"/> must choose one.</summary>
    public int FindSticky(ReadOnlySpan<long> queuedBytes)
    {
        var current = _current;
        var stays = spread != KeylessSpread.RoundRobin && (uint)current < (uint)queuedBytes.Length && _bytes < batchBytes;
        return stays && queuedBytes[current] >= 0 ? current : -1;
    }

    /// <summary>Counts a record that was appended to the current partition.</summary>
    public void OnAppended(int bytes) => _bytes += bytes;

    /// <summary>Returns the next partition that has a leader or, if none has, simply the next partition.</summary>
    private static int GetNextWithLeader(int last, ReadOnlySpan<long> queuedBytes)
    {
        for (var i = 1; i <= queuedBytes.Length; i++)
        {
            if (queuedBytes[(last + i) % queuedBytes.Length] >= 0)
            {
                return (last + i) % queuedBytes.Length;
            }
        }

        return (last + 1) % queuedBytes.Length;
    }

    /// <summary>Chooses a random partition, with a probability that decreases with its number of queued batches.</summary>
    private int ChooseWeighted(ReadOnlySpan<long> queuedBytes)
    {
        long maxQueued = 0,
            totalWeight = 0;
        foreach (var queued in queuedBytes)
        {
            maxQueued = Math.Max(maxQueued, queued / batchBytes);
        }

        foreach (var queued in queuedBytes)
        {
            totalWeight += GetWeight(queued, maxQueued);
        }

        if (totalWeight == 0)
        {
            return random.Next(queuedBytes.Length);
        }

        var remaining = (long)(random.NextUInt64() % (ulong)totalWeight);
        var partition = 0;
        while ((remaining -= GetWeight(queuedBytes[partition], maxQueued)) >= 0)
        {
            partition++;
        }

        return partition;
    }

    private long GetWeight(long queued, long maxQueued) => queued < 0 ? 0 : maxQueued + 1 - (queued / batchBytes);
}
