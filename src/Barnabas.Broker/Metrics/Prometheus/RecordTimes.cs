using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Lookups;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// How old the records are that groups have yet to read. Owned by the scrapes, which take turns: what one has read from a log the next one
/// remembers, as long as the group stands where it stood.
/// </summary>
internal sealed class RecordTimes(IClock clock, RemoteLeaders leaders)
{
    /// <summary>A scrape reads for so long; what is left is read by the next ones.</summary>
    private static readonly TimeSpan ReadTimeMax = TimeSpan.FromSeconds(1);

    private Dictionary<(Uuid Topic, int Partition, long Offset), long> _before = [];
    private Dictionary<(Uuid Topic, int Partition, long Offset), long> _writtenMs = [];
    private long _startedAt;

    /// <summary>A scrape begins: what nobody asked for in the last one is forgotten.</summary>
    public void Begin()
    {
        (_before, _writtenMs) = (_writtenMs, _before);
        _writtenMs.Clear();
        _startedAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Seconds since the first record at or behind the offset was written; NaN where that is not known, or not yet.</summary>
    public ValueTask<double> GetAgeSecondsAsync(PartitionSample partition, long offset)
    {
        var from = Math.Max(offset, partition.View.LogStartOffset);
        return GetAgeSecondsAsync((partition.Replica.TopicId, partition.Replica.Partition.Partition, from), () => new(TryRead(partition, from)));
    }

    /// <summary>The same for a partition whose record is not on this broker.</summary>
    public ValueTask<double> GetAgeSecondsAsync(RemotePartition partition, long offset) =>
        GetAgeSecondsAsync((partition.Topic.Id, partition.Index, offset), () => new(leaders.GetTimestampAsync(partition, offset)));

    private async ValueTask<double> GetAgeSecondsAsync((Uuid Topic, int Partition, long Offset) key, Func<ValueTask<long?>> readTimestamp)
    {
        if (!_writtenMs.TryGetValue(key, out var writtenMs) && !_before.TryGetValue(key, out writtenMs))
        {
            if (Stopwatch.GetElapsedTime(_startedAt) > ReadTimeMax || await readTimestamp().ConfigureAwait(false) is not { } read)
            {
                return double.NaN;
            }

            writtenMs = read;
        }

        _writtenMs[key] = writtenMs;
        return Math.Max(0, (clock.WallMs - writtenMs) / 1000.0);
    }

    private static long? TryRead(PartitionSample partition, long offset)
    {
        try
        {
            return LogLookup.TimestampAt(partition.View, offset);
        }
        catch (IOException e)
        {
            partition.Replica.ReadFailed(e);
            return null;
        }
    }
}
