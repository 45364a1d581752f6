using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>
/// Turns the topics of an old source into mirrors of their promoted counterparts. The state of each topic records its progress, so a new
/// plan resumes a run that was interrupted at any step. Immutable.
/// </summary>
/// <param name="admin">The old source.</param>
/// <param name="remote">The cluster that took over.</param>
/// <param name="name">The mirror's name.</param>
/// <param name="plan">A plan without problems.</param>
internal sealed class Failback(Admin admin, Admin remote, string name, FailbackPlan plan)
{
    private readonly MirrorAdmin _mirrors = new(admin);

    /// <summary>Whether a topic may be copied again although the other cluster has deleted its older records.</summary>
    public bool DiscardsOlder { get; init; }

    /// <summary>Returns the groups whose members would keep positions in the records that the failback removes.</summary>
    public async Task<IEnumerable<string>> FindActiveGroupsAsync(CancellationToken cancellationToken)
    {
        var topics = plan.Pending.Select(topic => topic.Name).ToHashSet();
        var groups = await ReadGroupsAsync(plan.Pending, cancellationToken).ConfigureAwait(false);
        return from each in groups
            where each.Group.Members.Any(member => each.Lowered.Count > 0 || member.Partitions.Any(own => topics.Contains(own.Topic)))
            select $"group {each.Group.Id} has members in this cluster; stop them, or wait until their sessions expire";
    }

    /// <summary>Runs the failback, and returns the topics that it has truncated or deleted.</summary>
    /// <param name="saveTailsAsync">Stores the records that only this cluster has. Nothing is removed unless it succeeds.</param>
    /// <param name="onWait">Receives the reason for each wait, many times a second.</param>
    /// <param name="cancellationToken">Interrupts the failback.</param>
    /// <exception cref="BarnabasException">A group has members, the plan is outdated, or a topic fails afterwards.</exception>
    public async Task<IReadOnlyList<FailbackTopic>> RunAsync(
        Func<IReadOnlyList<FailbackTopic>, Task> saveTailsAsync,
        Action<string> onWait,
        CancellationToken cancellationToken
    )
    {
        var keys = new Dictionary<string, string?>(plan.Keys) { [MirrorKeys.ClusterId] = plan.SourceClusterId };
        List<FailbackTopic> topics = [];
        if (plan.PlaceholderAcls.Count > 0)
        {
            await admin.Acls.AddAsync(plan.PlaceholderAcls, cancellationToken).ConfigureAwait(false);
        }

        if (plan.RevokedAcls.Count > 0)
        {
            await admin.Acls.RemoveAsync(plan.RevokedAcls, cancellationToken).ConfigureAwait(false);
        }

        if (plan.Pending.Count > 0)
        {
            foreach (var topic in plan.Pending.Where(topic => topic.CopyReason is not null))
            {
                keys[KeptSettings.GetKey(topic.Name)] = await KeptSettings
                    .ReadAsync(admin, topic.Local, cancellationToken)
                    .ConfigureAwait(false);
            }

            keys[MirrorKeys.Paused] = "true";
            await _mirrors.SetAsync(name, keys, cancellationToken).ConfigureAwait(false);
            topics = await FreezeAsync(onWait, cancellationToken).ConfigureAwait(false);
            await saveTailsAsync(topics).ConfigureAwait(false);
            await CheckHistoryAsync(topics, cancellationToken).ConfigureAwait(false);
            await LowerOffsetsAsync(topics, cancellationToken).ConfigureAwait(false);
            var truncated = topics.Where(topic => topic.CopyReason is null).ToDictionary(topic => topic.Name);
            await _mirrors
                .SetStateAsync(truncated.Keys, MirrorState.Truncating, topic => GetKeys(truncated[topic]), cancellationToken)
                .ConfigureAwait(false);
            if (topics.Where(topic => topic.CopyReason is not null).Select(topic => topic.Name).ToList() is [_, ..] copied)
            {
                await admin.Topics.DeleteAsync(copied, cancellationToken).ConfigureAwait(false);
            }
        }

        keys[MirrorKeys.Paused] = null;
        await _mirrors.SetAsync(name, keys, cancellationToken).ConfigureAwait(false);
        var deleted = topics.Where(topic => topic.CopyReason is not null).Select(topic => topic.Local.Id).ToHashSet();
        var last = await _mirrors.WaitAsync(name, status => FindObstacle(status, deleted), onWait, cancellationToken).ConfigureAwait(false);
        foreach (var topic in last.Topics)
        {
            if (last.Definition.Find(KeptSettings.GetKey(topic.Name)) is { } kept)
            {
                await KeptSettings.RestoreAsync(admin, topic.Name, kept, cancellationToken).ConfigureAwait(false);
                await _mirrors.SetAsync(name, KeptSettings.GetKey(topic.Name), null, cancellationToken).ConfigureAwait(false);
            }
        }

        return topics;
    }

    private static KeyValuePair<string, string> FormatFailbacks(int count) =>
        new(MirrorTopicSettings.FailbacksKey, count.ToString(CultureInfo.InvariantCulture));

    // The failback counts only from its truncation on. Until then, either cluster can still become the mirror of the other.
    private static IEnumerable<KeyValuePair<string, string>> GetKeys(FailbackTopic truncated) =>
        MirrorTopicSettings
            .FormatOffsets(MirrorTopicSettings.EndsKey, truncated.Local.Partitions.Select(each => truncated.GetCommonEnd(each.Partition)))
            .Append(FormatFailbacks(truncated.Promoted.Settings.Failbacks + 1));

    private static FailbackTopic Measure(FailbackTopic planned, MirrorTopic frozen)
    {
        var obstacle =
            frozen.Partitions.Count > planned.Ends.Count
                ? "it has gained partitions"
                : planned.FindPassed(frozen.Partitions.Select(each => (each.Partition, Math.Max(each.LogStartOffset, each.CleanedOffset))));
        if (planned.CopyReason is null && obstacle is not null)
        {
            throw new BarnabasException(
                ErrorCode.PolicyViolation,
                $"topic {planned.Name} cannot be truncated as planned, because {obstacle}. No record was removed; review the new plan"
            );
        }

        return planned with
        {
            Local = frozen.Info,
            Starts = [.. frozen.Partitions.Select(each => each.LogStartOffset)],
            Ends = [.. frozen.Partitions.Select(each => each.LogEndOffset)],
        };
    }

    private string? FindObstacle(MirrorStatus status, HashSet<Uuid> deleted)
    {
        var topics = status.Topics.Where(topic => !deleted.Contains(topic.Info.Id)).ToDictionary(topic => topic.Name);
        foreach (var topicName in plan.Pending.Select(topic => topic.Name).Concat(plan.Others))
        {
            var topic = topics.GetValueOrDefault(topicName);
            if (topic is null && status.FindNote(topicName) is { } note && !plan.Pending.Any(each => each.Name == topicName))
            {
                throw new BarnabasException(ErrorCode.PolicyViolation, $"topic {topicName} is skipped: {note}");
            }

            if (topic?.State == MirrorState.Failed)
            {
                throw new BarnabasException(
                    ErrorCode.PolicyViolation,
                    $"topic {topic.Name} has failed: {topic.Problem}. Copy it again with 'barnabas mirror resync'"
                );
            }

            if (
                topic
                is null
                    or { State: MirrorState.Paused or MirrorState.Truncating }
                    or { State: MirrorState.Mirroring, SourceAgeMs: null }
            )
            {
                return status.Error ?? topic?.Problem ?? status.FindNote(topicName) ?? MirrorAdmin.BrokersAreWorking;
            }
        }

        return null;
    }

    // Once the ISR has each leader's whole log, the tail is readable, and no record of it can be acknowledged later.
    private async Task<List<FailbackTopic>> FreezeAsync(Action<string> onWait, CancellationToken cancellationToken)
    {
        var promoted = plan.Pending.ToDictionary(topic => topic.Name, topic => topic.Promoted);
        await _mirrors
            .SetStateAsync(
                promoted.Keys,
                MirrorState.Paused,
                topic =>
                    [
                        new(MirrorTopicSettings.NameKey, name),
                        FormatFailbacks(promoted[topic].Settings.Failbacks),
                        new(MirrorTopicSettings.SourceKey, MirrorTopicSettings.FormatSource(plan.SourceClusterId, promoted[topic].Info.Id)),
                    ],
                cancellationToken
            )
            .ConfigureAwait(false);
        var status = await _mirrors
            .WaitAsync(
                name,
                status =>
                    plan.Pending.Select(topic => Find(status, topic))
                        .Where(topic =>
                            topic is not { IsReported: true }
                            || !topic.Partitions.All(each => each is { State: (sbyte)MirrorState.Paused, IsSettled: true })
                        )
                        .Select(topic => topic?.Problem is { } problem ? $"topic {topic.Name}: {problem}" : MirrorAdmin.BrokersAreWorking)
                        .FirstOrDefault(),
                onWait,
                cancellationToken
            )
            .ConfigureAwait(false);
        return [.. plan.Pending.Select(topic => Measure(topic, Find(status, topic)!))];

        static MirrorTopic? Find(MirrorStatus status, FailbackTopic topic) =>
            status.Topics.FirstOrDefault(each => each.Info.Id == topic.Local.Id);
    }

    // The other cluster keeps deleting records while the tails are saved.
    private async Task CheckHistoryAsync(IEnumerable<FailbackTopic> topics, CancellationToken cancellationToken)
    {
        foreach (var topic in topics.Where(topic => topic.CopyReason is not null && !DiscardsOlder))
        {
            var starts = await FailbackMeter.GetStartsAsync(remote, topic.Promoted.Info, cancellationToken).ConfigureAwait(false);
            if (topic.FindHistoryProblem(starts) is { } problem)
            {
                throw new BarnabasException(ErrorCode.PolicyViolation, $"no record was removed, because {problem}");
            }
        }
    }

    private async Task LowerOffsetsAsync(IReadOnlyList<FailbackTopic> topics, CancellationToken cancellationToken)
    {
        foreach (var (group, lowered) in await ReadGroupsAsync(topics, cancellationToken).ConfigureAwait(false))
        {
            if (lowered.Count > 0)
            {
                await (
                    group.Members.Count == 0
                        ? admin.Groups.SetOffsetsAsync(group.Id, lowered, cancellationToken)
                        : throw new BarnabasException(ErrorCode.NonEmptyGroup, $"group {group.Id} has members in this cluster; stop them")
                ).ConfigureAwait(false);
            }
        }
    }

    private async Task<List<(GroupInfo Group, Dictionary<TopicPartition, GroupOffset> Lowered)>> ReadGroupsAsync(
        IReadOnlyList<FailbackTopic> topics,
        CancellationToken cancellationToken
    )
    {
        var byName = topics.ToDictionary(topic => topic.Name);
        List<(GroupInfo, Dictionary<TopicPartition, GroupOffset>)> groups = [];
        foreach (var summary in topics.Count == 0 ? [] : await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false))
        {
            // A share group can have acknowledged records after its start offset, and only a reset removes that state.
            var lowered =
                from each in await admin.Groups.GetOffsetsAsync(summary.Id, cancellationToken).ConfigureAwait(false)
                where byName.ContainsKey(each.Key.Topic)
                let end = byName[each.Key.Topic].GetCommonEnd(each.Key.Partition)
                where each.Value.Offset > end || summary.Kind == GroupKind.Share
                select KeyValuePair.Create(each.Key, new GroupOffset(Math.Min(each.Value.Offset, end)));
            groups.Add((await admin.Groups.DescribeAsync(summary.Id, cancellationToken).ConfigureAwait(false), lowered.ToDictionary()));
        }

        return groups;
    }
}
