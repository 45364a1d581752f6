using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log.Lookups;

namespace Barnabas.Broker.Metrics.Lag;

/// <summary>
/// Looks up the first unread data records, in a local replica if possible. A result stays cached while a group's offset is unchanged. Owned
/// by one <see cref="GroupLagReader"/>.
/// </summary>
internal sealed class RecordTimes(IClock clock, ReplicaTable replicas, RemoteLeaders leaders)
{
    /// <summary>The time that one reading may spend on lookups. Later readings perform the remaining ones.</summary>
    private static readonly TimeSpan MaxReadTime = TimeSpan.FromSeconds(1);

    private Dictionary<(Uuid Topic, int Partition, long Offset), UnreadRecord> _cache = [];

    /// <summary>Returns the first unread record in a local replica, or null if it is unknown. It may block on the disk.</summary>
    public static UnreadRecord? TryRead(Replica? replica, long offset) =>
        replica is { Failure: null } ? PartitionReader.FindUnread(replica, offset) : null;

    /// <summary>Sets the unread offset and the age of the positions, and evicts the cached records that none of them uses.</summary>
    public async Task FindUnreadAsync(IReadOnlyList<PartitionLag> positions)
    {
        var startedAt = Stopwatch.GetTimestamp();
        bool HasTime() => Stopwatch.GetElapsedTime(startedAt) < MaxReadTime;
        var previous = _cache;
        var remote = new List<PartitionLag[]>();
        _cache = [];
        foreach (var position in positions.Where(position => position.ReadableOffset >= position.Bounds?.HighWatermark))
        {
            position.UnreadOffset = position.ReadableOffset;
            position.AgeSeconds = 0;
        }

        foreach (var same in positions.Where(position => position.ReadableOffset < position.Bounds?.HighWatermark).GroupBy(GetKey))
        {
            var (topic, partition, offset) = same.Key;
            var isSettled =
                (previous.TryGetValue(same.Key, out var cached) && TryApply(same, cached))
                || (HasTime() && TryRead(replicas.Find(topic, partition), offset) is { } read && TryApply(same, read));
            if (!isSettled && same.First().Bounds is { IsFromLeader: true } && replicas.Find(topic, partition)?.State.IsLeader != true)
            {
                remote.Add([.. same]);
            }
        }

        var found = await Task.WhenAll(
                remote
                    .GroupBy(same => same[0].Partition.Leader)
                    .Select(async led =>
                        led.Zip(await leaders.FindUnreadAsync(led.Key, [.. led.Select(same => same[0])], HasTime).ConfigureAwait(false))
                    )
            )
            .ConfigureAwait(false);
        foreach (var (same, record) in found.SelectMany(results => results).Where(result => result.Second is not null))
        {
            TryApply(same, record!.Value);
        }
    }

    private static (Uuid Topic, int Partition, long Offset) GetKey(PartitionLag position) =>
        (position.Partition.Topic.Id, position.Partition.Index, position.ReadableOffset);

    // A result without a record is outdated if the log has grown since, or if it comes from a follower that lags.
    private bool TryApply(IEnumerable<PartitionLag> same, UnreadRecord record)
    {
        var bounds = same.First().Bounds!.Value;
        if (!record.Exists && record.Offset < bounds.HighWatermark)
        {
            return false;
        }

        // A record of an open transaction is not cached, because the transaction may still abort.
        if (!record.Exists || record.Offset < bounds.Stable)
        {
            _cache[GetKey(same.First())] = record;
        }

        foreach (var position in same)
        {
            position.UnreadOffset = record.Offset;
            position.AgeSeconds =
                !record.Exists ? 0
                : record.TimestampMs < 0 ? double.NaN
                : Math.Max(0, (clock.WallMs - record.TimestampMs) / 1000.0);
        }

        return true;
    }
}
