using System.Globalization;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;

namespace Barnabas.Operations.Mirroring;

/// <summary>Finds what a failback removes from a topic, and whether the topic can be truncated. Immutable.</summary>
/// <param name="local">The cluster whose topics become mirror topics.</param>
/// <param name="remote">Their new source.</param>
/// <param name="hasOwnRetention">Whether the new mirror keeps the local retention.</param>
/// <param name="cancellationToken">Cancels the waits.</param>
internal sealed class FailbackMeter(Admin local, Admin remote, bool hasOwnRetention, CancellationToken cancellationToken)
{
    private const string CleanupPolicyKey = "cleanup.policy",
        DeleteRetentionKey = "delete.retention.ms",
        RetentionMsKey = "retention.ms",
        RetentionBytesKey = "retention.bytes";

    /// <summary>Compares a local topic with its counterpart.</summary>
    /// <param name="topic">The local topic.</param>
    /// <param name="promoted">Its counterpart.</param>
    /// <param name="cleaned">The reports of the local leaders.</param>
    public async Task<FailbackTopic> MeasureAsync(
        TopicInfo topic,
        MirrorTopic promoted,
        IEnumerable<DescribeStatisticsResponse.Mirrored> cleaned
    )
    {
        var starts = await GetStartsAsync(local, topic, cancellationToken).ConfigureAwait(false);
        var ends = await GetEndsAsync(local, topic).ConfigureAwait(false);
        var remoteStarts = await GetStartsAsync(remote, promoted.Info, cancellationToken).ConfigureAwait(false);
        var remoteEnds = await GetEndsAsync(remote, promoted.Info).ConfigureAwait(false);
        var remoteConfig = await ReadConfigAsync(remote, topic.Name).ConfigureAwait(false);
        var commonEnds = await new CommonEndFinder(
            FailbackTopic.CreateReader(local, topic),
            FailbackTopic.CreateReader(remote, promoted.Info),
            promoted.Settings,
            HasPolicy(remoteConfig, "compact")
        )
            .FindAsync(starts, ends, remoteEnds, cancellationToken)
            .ConfigureAwait(false);
        var measured = new FailbackTopic(topic, promoted, starts, ends, commonEnds, CopyReason: null);
        var reason = await FindCopyReasonAsync(measured, remoteStarts, remoteConfig).ConfigureAwait(false)
            ?? measured.FindPassed(starts.Index().Concat(cleaned.Select(each => (each.Partition, each.CleanedOffset))));
        return await AddDeletionsAsync(measured with { CopyReason = reason }, remoteStarts, remoteConfig).ConfigureAwait(false);
    }

    /// <summary>Returns the log start offset of each partition.</summary>
    public static Task<long[]> GetStartsAsync(Admin admin, TopicInfo topic, CancellationToken cancellationToken) =>
        GetOffsetsAsync(topic, each => admin.Topics.GetBeginningOffsetsAsync(each, cancellationToken));

    private static async Task<long[]> GetOffsetsAsync(
        TopicInfo topic,
        Func<TopicPartition[], Task<IReadOnlyDictionary<TopicPartition, long>>> find
    )
    {
        TopicPartition[] partitions = [.. topic.Partitions.Select(each => new TopicPartition(topic.Name, each.Partition))];
        var offsets = await find(partitions).ConfigureAwait(false);
        return Array.ConvertAll(partitions, partition => offsets.GetValueOrDefault(partition, long.MaxValue));
    }

    // Kafka treats every negative limit as none.
    private static long GetLimit(Dictionary<string, string> config, string key) =>
        long.Parse(config[key], CultureInfo.InvariantCulture) is >= 0 and var limit ? limit : long.MaxValue;

    private static bool HasPolicy(Dictionary<string, string> config, string policy) =>
        config[CleanupPolicyKey].Contains(policy, StringComparison.Ordinal);

    private async Task<string?> FindCopyReasonAsync(FailbackTopic topic, long[] remoteStarts, Dictionary<string, string> remoteConfig)
    {
        if (topic.Local.Partitions.Count > Math.Min(topic.Promoted.Settings.Ends.Count, remoteStarts.Length))
        {
            return "it has partitions that were never mirrored";
        }

        if (remoteStarts.Zip(topic.CommonEnds).Any(each => each.First > each.Second))
        {
            return "the other cluster has deleted the first records after the promotion";
        }

        if (!HasPolicy(remoteConfig, "compact"))
        {
            return null;
        }

        // Without the tombstones that the cleaner has removed, deleted keys would stay in the local log.
        var ends = await GetEndsAsync(remote, topic.Promoted.Info).ConfigureAwait(false);
        var recent = await GetRecentAsync(remote, topic.Promoted.Info, GetLimit(remoteConfig, DeleteRetentionKey)).ConfigureAwait(false);
        return topic.CommonEnds.Where((common, partition) => Math.Min(recent[partition], ends[partition]) > common).Any()
            ? $"the other cluster has records after the promotion that are older than {DeleteRetentionKey}"
            : null;
    }

    private async Task<FailbackTopic> AddDeletionsAsync(FailbackTopic topic, long[] remoteStarts, Dictionary<string, string> remoteConfig)
    {
        var config = await ReadConfigAsync(local, topic.Name).ConfigureAwait(false);
        var following = hasOwnRetention ? config : remoteConfig;
        var changed = new[] { RetentionMsKey, RetentionBytesKey }.Where(key => GetLimit(following, key) < GetLimit(config, key)).ToList();
        if (Array.Exists(["compact", "delete"], policy => HasPolicy(remoteConfig, policy) && !HasPolicy(config, policy)))
        {
            changed.Add(CleanupPolicyKey);
        }

        var followsStart = !hasOwnRetention || topic.CopyReason is not null || topic.Promoted.ScheduleTarget is not null;
        long[] expired =
            HasPolicy(remoteConfig, "delete") && (changed.Contains(RetentionMsKey) || !HasPolicy(config, "delete"))
                ? await GetRecentAsync(local, topic.Local, GetLimit(following, RetentionMsKey)).ConfigureAwait(false)
                : [];
        var deleted = topic.Starts.Select(
            (start, partition) =>
            {
                var firstKept = Math.Max(
                    followsStart ? remoteStarts.ElementAtOrDefault(partition) : 0,
                    expired.ElementAtOrDefault(partition)
                );
                return Math.Max(0, Math.Min(firstKept, topic.GetCommonEnd(partition)) - start);
            }
        );
        return topic with
        {
            DeletedLength = deleted.Sum(),
            Changes = changed.ConvertAll(key => $"{key} changes from {config[key]} to {remoteConfig[key]}"),
            HistoryProblem = topic.FindHistoryProblem(remoteStarts),
        };
    }

    private async Task<Dictionary<string, string>> ReadConfigAsync(Admin admin, string topic) =>
        (await admin.Configs.DescribeAsync(ConfigResource.Topic(topic), cancellationToken).ConfigureAwait(false)).ToDictionary(
            entry => entry.Name,
            entry => entry.Value ?? ""
        );

    private Task<long[]> GetEndsAsync(Admin admin, TopicInfo topic) =>
        GetOffsetsAsync(topic, each => admin.Topics.GetEndOffsetsAsync(each, cancellationToken));

    // Returns the offsets of the first records that are younger than an age.
    private Task<long[]> GetRecentAsync(Admin admin, TopicInfo topic, long ageMs)
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - ageMs, 0));
        return GetOffsetsAsync(topic, each => admin.Topics.GetOffsetsForTimeAsync(each, time, cancellationToken));
    }
}
