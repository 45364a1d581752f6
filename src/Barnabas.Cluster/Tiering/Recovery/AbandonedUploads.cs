using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Log;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>
/// Finds uploaded records that neither the leader's log nor the metadata has, as after a start on an old snapshot. Only the store is
/// evidence, so the result outlasts restarts and elections. Owned by one worker at a time; blocks.
/// </summary>
internal sealed class AbandonedUploads(TieredReplica owner)
{
    private long _latestMs = -1;

    /// <summary>The time of the latest such upload, or -1. Any thread may read it.</summary>
    public long LatestMs => Volatile.Read(ref _latestMs);

    /// <summary>Inspects the last segment of each series among the objects without metadata, and logs a new finding.</summary>
    public void Update(LogView view, List<string> unknownKeys, Dictionary<string, long> lengths)
    {
        var latest = unknownKeys
            .OrderDescending(StringComparer.Ordinal)
            .GroupBy(key => SegmentObjects.ParseName(key)?.Id.High)
            .Where(series => series.Key is not null)
            .Select(series => InspectFirstIntact(series, lengths))
            .OfType<InspectedSegment>()
            .Where(copy => copy.Segment.EndOffset > Math.Max(view.LogStartOffset, copy.Segment.FindValidEnd(view.Epochs)))
            .MaxBy(copy => copy.Origin.UploadedMs);
        if (latest is not null && latest.Origin.UploadedMs != LatestMs)
        {
            owner.Tier.Warn(
                $"the store has records of {owner.Partition} up to offset {latest.Segment.EndOffset - 1} that the leader's log lacks. "
                    + "They are kept; see 'Recover abandoned uploads' in docs/operate/restore-from-tier.md"
            );
        }

        Volatile.Write(ref _latestMs, latest?.Origin.UploadedMs ?? -1);
    }

    private InspectedSegment? InspectFirstIntact(IEnumerable<string> keys, Dictionary<string, long> lengths)
    {
        foreach (var key in keys)
        {
            owner.Tier.Workers.RenewDeadline(0);
            try
            {
                return owner.Tier.Objects.Inspect(owner.Partition, key, lengths);
            }
            catch (MalformedException)
            {
                // A corrupt segment cannot be restored, and the audit counts its objects as unknown.
            }
            catch (TieredStorageException e)
            {
                // An operator may have archived these objects, which must not stop the audit of those that the log needs.
                owner.Tier.Warn($"cannot inspect an unlisted segment of {owner.Partition} for abandoned records: {e.Message}");
                break;
            }
        }

        return null;
    }
}
