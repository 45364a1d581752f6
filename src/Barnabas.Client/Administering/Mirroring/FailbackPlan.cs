using Barnabas.Protocol.Mirroring;

namespace Barnabas.Client.Administering.Mirroring;

/// <summary>A local topic that has not been truncated yet, and its promoted counterpart. Immutable.</summary>
/// <param name="Local">The topic in the old source.</param>
/// <param name="Promoted">The topic in the cluster that took over.</param>
/// <param name="Starts">The log start offset of each local partition.</param>
/// <param name="Ends">The end offset of each local partition.</param>
/// <param name="CopyReason">Why the topic must be deleted and copied again, or null if it can be truncated.</param>
internal sealed record FailbackTopic(
    TopicInfo Local, MirrorTopic Promoted, IReadOnlyList<long> Starts, IReadOnlyList<long> Ends, string? CopyReason)
{
    public string Name => Local.Name;

    /// <summary>The offsets that only the old source has.</summary>
    public long TailLength =>
        Ends.Select((end, partition) => Math.Max(end - Math.Max(GetCommonEnd(partition), Starts[partition]), 0)).Sum();

    /// <summary>Returns the offset below which both clusters have the same records in a partition.</summary>
    public long GetCommonEnd(int partition) => Promoted.Settings.Ends.ElementAtOrDefault(partition);

    /// <summary>Returns the keys with which the topic becomes <see cref="MirrorState.Truncating"/>.</summary>
    public IEnumerable<KeyValuePair<string, string>> FormatEnds() =>
        MirrorTopicSettings.FormatOffsets(MirrorTopicSettings.EndsKey, Local.Partitions.Select(each => GetCommonEnd(each.Partition)));
}

/// <summary>What remains to do for a failback. Immutable.</summary>
/// <param name="SourceClusterId">The ID of the cluster that took over.</param>
/// <param name="Keys">The keys of the new mirror.</param>
/// <param name="Pending">The topics whose tails must be saved and removed.</param>
/// <param name="Others">The promoted topics that do not exist here, or whose tails an earlier run has removed.</param>
/// <param name="HasBegun">Whether an earlier run has changed a topic.</param>
/// <param name="Problems">What prevents the failback.</param>
internal sealed record FailbackPlan(
    string SourceClusterId, IReadOnlyDictionary<string, string?> Keys, IReadOnlyList<FailbackTopic> Pending, IReadOnlyList<string> Others,
    bool HasBegun, IReadOnlyList<string> Problems);
