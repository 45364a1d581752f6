using System.Globalization;
using Barnabas.Base;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Administering.Mirroring;

/// <summary>Compares an old source with the cluster that took over, and finds what a failback must do. Immutable.</summary>
/// <param name="local">The old source.</param>
/// <param name="remote">The cluster whose topics were promoted.</param>
/// <param name="name">The mirror's name, in both clusters.</param>
/// <param name="createMatcher">Compiles a list of patterns as the brokers do.</param>
internal sealed class FailbackPlanner(Admin local, Admin remote, string name, Func<string, Predicate<string>> createMatcher)
{
    private const string CleanupPolicyKey = "cleanup.policy", DeleteRetentionKey = "delete.retention.ms";

    private static readonly string[] InheritedKeys =
    [
        MirrorKeys.Topics, MirrorKeys.Exclude, MirrorKeys.Groups, MirrorKeys.Acls, MirrorKeys.OwnRetention, MirrorKeys.MaxBytesPerSecond,
        MirrorKeys.SyncIntervalMs, MirrorKeys.Connections,
    ];

    private readonly MirrorAdmin _local = new(local), _remote = new(remote);

    /// <summary>Creates the plan, and changes nothing.</summary>
    /// <param name="source">What the new mirror's principal finds in the remote cluster.</param>
    /// <param name="connection">The keys with which the new mirror connects.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<FailbackPlan> PlanAsync(
        MirrorSource source, IReadOnlyDictionary<string, string?> connection, CancellationToken cancellationToken)
    {
        var clusterId = (await local.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false)).Id;
        var promoted = (await _remote.FindTopicsAsync(source.Topics, cancellationToken).ConfigureAwait(false))
            .FindAll(topic => topic.Settings.Mirror == name && topic.Settings.SourceClusterId == clusterId);
        var problems = promoted.Where(topic => topic.State == MirrorState.Promoting)
            .Select(topic => $"the promotion of topic {topic.Name} is not complete; run 'barnabas mirror promote' again").ToList();
        promoted.RemoveAll(topic => topic.State != MirrorState.Promoted);
        problems.AddRange(source.FindProblems(clusterId, promoted.ConvertAll(topic => topic.Name)));
        if (promoted.Count == 0 && problems.Count == 0)
        {
            problems.Add($"the cluster of --from has no promoted topic of a mirror '{name}' from this cluster. --brokers must name the old "
                + "source, and --from the cluster that took over, whose principal needs DescribeConfigs on the topics");
        }

        var existing = (await _local.ListAsync(cancellationToken).ConfigureAwait(false)).Find(mirror => mirror.Name == name);
        if (existing?.SourceClusterId is { } other && other != source.ClusterId)
        {
            problems.Add($"this cluster already has a mirror '{name}' from another cluster, {other}");
        }

        var topics = (await local.Topics.ListAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(topic => topic.Name);
        var settings = (await _local.FindTopicsAsync([.. topics.Values], cancellationToken).ConfigureAwait(false))
            .ToDictionary(topic => topic.Name, topic => topic.Settings);
        var schedules = await FindSchedulesAsync(promoted.Select(topic => topic.Name).Where(topics.ContainsKey), cancellationToken)
            .ConfigureAwait(false);
        problems.AddRange(promoted.Where(topic => topic.ScheduleTarget is null && schedules.ContainsKey(topic.Name)).Select(topic =>
            $"{topic.Name} is a schedule topic only in this cluster, so its waiting records would never be released; in the other "
            + $"cluster, run 'barnabas config set topic {topic.Name} {ScheduleSettings.TargetKey}={schedules[topic.Name]}'"));
        var (pending, others, hasBegun) = (new List<FailbackTopic>(), new List<string>(), false);
        foreach (var topic in problems.Count == 0 ? promoted : [])
        {
            var own = settings.GetValueOrDefault(topic.Name);
            var follows = own?.SourceTopicId == topic.Info.Id && own.SourceClusterId == source.ClusterId;
            hasBegun |= follows && own!.State != MirrorState.Promoted;
            if (!topics.TryGetValue(topic.Name, out var info)
                || (follows && own!.State is not (MirrorState.Paused or MirrorState.Promoted)))
            {
                others.Add(topic.Name);
            }
            else if (FindProblem(info, own, topic, follows) is { } problem)
            {
                problems.Add(problem);
            }
            else
            {
                pending.Add(await MeasureAsync(info, topic, cancellationToken).ConfigureAwait(false));
            }
        }

        var keys = await InheritKeysAsync(existing, cancellationToken).ConfigureAwait(false);
        keys[MirrorKeys.Topics] = Cover(keys[MirrorKeys.Topics], promoted.Select(topic => topic.Name));
        var isExcluded = createMatcher(keys[MirrorKeys.Exclude] ?? "");
        problems.AddRange(promoted.Where(topic => isExcluded(topic.Name))
            .Select(topic => $"the mirror excludes topic {topic.Name}; change {MirrorKeys.GetBrokerKey(name, MirrorKeys.Exclude)}"));
        return new FailbackPlan(source.ClusterId, keys.Concat(connection).ToDictionary(), pending, others, hasBegun, problems);
    }

    private static string? FindProblem(TopicInfo local, MirrorTopicSettings? own, MirrorTopic promoted, bool follows) =>
        // Each cluster has been promoted from the other. A topic with a new ID was copied again by its failback.
        follows && own!.State == MirrorState.Promoted
        && (own.Failbacks > promoted.Settings.Failbacks || local.Id != promoted.Settings.SourceTopicId)
            ? $"topic {local.Name} has already returned to this cluster; to mirror it to the other one, swap --brokers and --from"
        : local.Id != promoted.Settings.SourceTopicId
            ? $"the local topic {local.Name} is not the one that was mirrored, because it was recreated; export and delete it"
        : !follows && own is { State: not MirrorState.Promoted } ? $"the local topic {local.Name} belongs to the mirror '{own.Mirror}'"
        : null;

    private static async Task<long[]> GetOffsetsAsync(
        TopicInfo topic, Func<TopicPartition[], Task<IReadOnlyDictionary<TopicPartition, long>>> find)
    {
        TopicPartition[] partitions = [.. topic.Partitions.Select(each => new TopicPartition(topic.Name, each.Partition))];
        var offsets = await find(partitions).ConfigureAwait(false);
        return Array.ConvertAll(partitions, partition => offsets.GetValueOrDefault(partition, long.MaxValue));
    }

    // Returns the target of each schedule topic.
    private async Task<Dictionary<string, string>> FindSchedulesAsync(IEnumerable<string> topics, CancellationToken token) => topics.Any()
        ? (await local.Configs.GetTopicValuesAsync(topics, [ScheduleSettings.TargetKey], token).ConfigureAwait(false))
            .Where(each => each.Value.Length > 0).ToDictionary(each => each.Key.Topic, each => each.Value)
        : [];

    private async Task<FailbackTopic> MeasureAsync(TopicInfo topic, MirrorTopic promoted, CancellationToken token)
    {
        var starts = await GetOffsetsAsync(topic, each => local.Topics.GetBeginningOffsetsAsync(each, token)).ConfigureAwait(false);
        var ends = await GetOffsetsAsync(topic, each => local.Topics.GetEndOffsetsAsync(each, token)).ConfigureAwait(false);
        var remoteStarts =
            await GetOffsetsAsync(promoted.Info, each => remote.Topics.GetBeginningOffsetsAsync(each, token)).ConfigureAwait(false);
        var commonEnds = await new CommonEndFinder(
            FailbackTopic.CreateReader(local, topic), FailbackTopic.CreateReader(remote, promoted.Info), promoted.Settings)
            .FindAsync(starts, ends, token).ConfigureAwait(false);
        var reason = topic.Partitions.Count > promoted.Settings.Ends.Count ? "it has partitions that were never mirrored"
            : remoteStarts.Zip(commonEnds).Any(each => each.First > each.Second)
                ? "the other cluster has deleted the first records after its promotion"
            : await MayLackTombstonesAsync(promoted, commonEnds, token).ConfigureAwait(false)
                ? $"the other cluster has records after its promotion that are older than {DeleteRetentionKey}"
            : null;
        return new FailbackTopic(topic, promoted, starts, ends, commonEnds, reason);
    }

    // Without the tombstones that the cleaner has removed, deleted keys would stay in the local log.
    private async Task<bool> MayLackTombstonesAsync(MirrorTopic promoted, List<long> commonEnds, CancellationToken token)
    {
        var config = await remote.Configs.GetTopicValuesAsync([promoted.Name], [CleanupPolicyKey, DeleteRetentionKey], token)
            .ConfigureAwait(false);
        if (!config[(promoted.Name, CleanupPolicyKey)].Contains("compact", StringComparison.Ordinal))
        {
            return false;
        }

        var retentionMs = long.Parse(config[(promoted.Name, DeleteRetentionKey)], CultureInfo.InvariantCulture);
        var horizon = DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - retentionMs, 0));
        var ends = await GetOffsetsAsync(promoted.Info, each => remote.Topics.GetEndOffsetsAsync(each, token)).ConfigureAwait(false);
        var recent =
            await GetOffsetsAsync(promoted.Info, each => remote.Topics.GetOffsetsForTimeAsync(each, horizon, token)).ConfigureAwait(false);
        return commonEnds.Where((common, partition) => Math.Min(recent[partition], ends[partition]) > common).Any();
    }

    // The original patterns also cover the topics that were created during the outage. A mirror of this cluster keeps its own patterns.
    private async Task<Dictionary<string, string?>> InheritKeysAsync(MirrorDefinition? existing, CancellationToken cancellationToken)
    {
        var original = existing;
        try
        {
            original ??= (await _remote.ListAsync(cancellationToken).ConfigureAwait(false)).Find(mirror => mirror.Name == name);
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.ClusterAuthorizationFailed)
        {
            // A mirror's principal needs no permission on the cluster.
        }

        return InheritedKeys.ToDictionary(key => key, key => original?.Find(key));
    }

    // Returns a list of patterns that also matches these topics, or null if it is empty.
    private string? Cover(string? patterns, IEnumerable<string> topics)
    {
        var isCovered = createMatcher(patterns ?? "");
        var added = topics.Where(topic => !isCovered(topic)).Select(topic => topic.Replace(".", @"\.", StringComparison.Ordinal));
        return string.Join(',', added.Prepend(patterns).OfType<string>()) is [_, ..] list ? list : null;
    }
}
