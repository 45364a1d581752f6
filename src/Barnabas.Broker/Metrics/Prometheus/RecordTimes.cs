using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Lookups;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// Looks up the age of the oldest unconsumed records. A timestamp stays cached while a group's offset is unchanged. Owned by the scrapes,
/// which are serialized.
/// </summary>
internal sealed class RecordTimes(IClock clock, RemoteLeaders leaders)
{
    /// <summary>The time that one scrape may spend on lookups. Later scrapes perform the remaining ones.</summary>
    private static readonly TimeSpan MaxReadTime = TimeSpan.FromSeconds(1);

    private Dictionary<(Uuid Topic, int Partition, long Offset), long> _previous = [];
    private Dictionary<(Uuid Topic, int Partition, long Offset), long> _writtenMs = [];
    private long _startedAt;

    /// <summary>Begins a scrape, and evicts the timestamps that the previous scrape did not use.</summary>
    public void Begin()
    {
        (_previous, _writtenMs) = (_writtenMs, _previous);
        _writtenMs.Clear();
        _startedAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Returns the age in seconds of the first record at or after an offset, or NaN if it is not known yet.</summary>
    public ValueTask<double> GetAgeSecondsAsync(PartitionSample partition, long offset)
    {
        var from = Math.Max(offset, partition.View.LogStartOffset);
        return GetAgeSecondsAsync(
            (partition.Replica.TopicId, partition.Replica.Partition.Partition, from), () => new(TryRead(partition, from)));
    }

    /// <summary>Returns the age in seconds of a record that is stored on another broker, or NaN if it is not known yet.</summary>
    public ValueTask<double> GetAgeSecondsAsync(RemotePartition partition, long offset) =>
        GetAgeSecondsAsync((partition.Topic.Id, partition.Index, offset), () => new(leaders.GetTimestampAsync(partition, offset)));

    private async ValueTask<double> GetAgeSecondsAsync((Uuid Topic, int Partition, long Offset) key, Func<ValueTask<long?>> readTimestamp)
    {
        if (!_writtenMs.TryGetValue(key, out var writtenMs) && !_previous.TryGetValue(key, out writtenMs))
        {
            if (Stopwatch.GetElapsedTime(_startedAt) > MaxReadTime || await readTimestamp().ConfigureAwait(false) is not { } read)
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
