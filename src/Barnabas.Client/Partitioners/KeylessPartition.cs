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
}

/// <summary>
/// Chooses the partition for a topic's records without a key. Owned by the thread that appends the topic's records to batches.
/// </summary>
/// <param name="spread">The strategy.</param>
/// <param name="batchBytes">The number of bytes after which the sticky strategy switches partitions.</param>
/// <param name="random">The source of randomness.</param>
internal sealed class KeylessPartition(KeylessSpread spread, int batchBytes, Randomness random)
{
    private int _current = -1;
    private long _bytes;

    /// <summary>Returns the partition for the next record.</summary>
    /// <param name="queuedBytes">The unsent bytes of each partition, so that slow partitions receive less, or -1 for one without a
    /// leader.</param>
    public int Next(ReadOnlySpan<long> queuedBytes)
    {
        Check.That(queuedBytes.Length > 0);
        if (spread == KeylessSpread.RoundRobin)
        {
            _current = After(_current < 0 ? random.Next(queuedBytes.Length) : _current, queuedBytes);
        }
        else if (_current < 0 || _current >= queuedBytes.Length || _bytes >= batchBytes || queuedBytes[_current] < 0)
        {
            _current = Draw(queuedBytes);
            _bytes = 0;
        }

        return _current;
    }

    /// <summary>Counts a record that was appended to the current partition.</summary>
    public void Wrote(int bytes) => _bytes += bytes;

    /// <summary>Returns the next partition that has a leader or, if none has, simply the next partition.</summary>
    private static int After(int last, ReadOnlySpan<long> queuedBytes)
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
    private int Draw(ReadOnlySpan<long> queuedBytes)
    {
        long most = 0, chances = 0;
        foreach (var queued in queuedBytes)
        {
            most = Math.Max(most, queued / batchBytes);
        }

        foreach (var queued in queuedBytes)
        {
            chances += Chance(queued, most);
        }

        if (chances == 0)
        {
            return random.Next(queuedBytes.Length);
        }

        var left = (long)(random.NextUInt64() % (ulong)chances);
        var partition = 0;
        while ((left -= Chance(queuedBytes[partition], most)) >= 0)
        {
            partition++;
        }

        return partition;
    }

    private long Chance(long queued, long most) => queued < 0 ? 0 : most + 1 - (queued / batchBytes);
}
