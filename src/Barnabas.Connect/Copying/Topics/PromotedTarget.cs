using Barnabas.Client.Reading;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Connect.Copying.Topics;

/// <summary>
/// A target topic that a mirror in exact mode has replicated from another cluster, together with the state topic. A promotion cuts each
/// partition at its own point, so the stored positions may be ahead of the copies or behind them. Only the copies count. Immutable.
/// </summary>
internal sealed class PromotedTarget(ConfiguredTopic target)
{
    private readonly MirrorTopicSettings? _settings = MirrorTopicSettings.Read(target.Find);

    /// <summary>Whether the topic still awaits its promotion.</summary>
    public bool IsReadOnly => _settings?.IsReadOnly == true;

    /// <summary>Identifies the topic's latest promotion, or null if its settings show none.</summary>
    public string? Promotion => _settings is null ? null : $"{_settings.SourceTopicId}/{_settings.Failbacks}";

    /// <summary>Returns whether an entry describes the topic as it was before a promotion.</summary>
    public bool IsNewerThan(StoredTopic entry, string targetCluster)
    {
        if (entry.TargetId == $"{target.Info.Id}")
        {
            return Promotion is not null && Promotion != entry.Promotion;
        }

        // The settings may have been removed since. The entry has then come from another cluster.
        return _settings is null
            ? entry.TargetCluster is not null && entry.TargetCluster != targetCluster
            : entry.TargetId is null || GetKnownIds(entry).Contains($"{_settings.SourceTopicId}");
    }

    /// <summary>Returns the entry for the promoted topic.</summary>
    public StoredTopic Adopt(StoredTopic entry, string targetCluster) =>
        entry with
        {
            TargetId = $"{target.Info.Id}",
            TargetCluster = targetCluster,
            Promotion = Promotion,
            FormerTargetIds =
            [
                .. GetKnownIds(entry).Append(_settings?.SourceTopicId.ToString()).OfType<string>().Except([$"{target.Info.Id}"]),
            ],
        };

    /// <summary>Returns the position after a partition's last copy.</summary>
    /// <param name="stored">The position in the state topic, or null.</param>
    /// <param name="range">The offsets of the target partition.</param>
    /// <param name="lastOrigin">The source offset of its last copy, or -1.</param>
    /// <param name="sourceStart">The source's log start offset.</param>
    public StoredPosition Realign(StoredPosition? stored, OffsetRange range, long lastOrigin, long sourceStart)
    {
        var offset = lastOrigin + 1;
        if (lastOrigin < 0 && range.Start > 0)
        {
            // Retention has deleted the copies.
            offset = stored?.Offset ?? sourceStart;
        }
        else if (_settings?.IsForced != true || (lastOrigin < 0 && stored?.TargetEnd is null or 0))
        {
            // Nothing is known to be lost, so the deleted offsets after the last copy were markers or aborted records.
            offset = Math.Max(offset, Math.Min(stored?.Offset ?? sourceStart, sourceStart));
        }

        return new StoredPosition(offset, offset == stored?.Offset ? stored.Epoch : -1, stored?.CaughtUpMs ?? WallClock.NowMs)
        {
            TargetEnd = range.End,
            AcceptsCompaction = stored?.AcceptsCompaction ?? false,
        };
    }

    private static IEnumerable<string?> GetKnownIds(StoredTopic entry) => [.. entry.FormerTargetIds ?? [], entry.TargetId];
}
