using System.Collections.Immutable;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Consumer.Patterns;

/// <summary>
/// Resolves a group's regular expressions against the topics, after the heartbeat that requested it. Small jobs run on the coordinator's
/// loop, and large jobs in the background. Soft state, owned by the coordinator's loop.
/// </summary>
/// <param name="coordinator">The coordinator.</param>
/// <param name="background">A loop for long-running work, or null to always use the coordinator's loop.</param>
internal sealed class PatternMatching(GroupCoordinator coordinator, Loop? background)
{
    private const long StepsInTurnMax = 100_000;

    private readonly Dictionary<string, (TopicsImage Topics, long AtMs)> _last = [];
    private readonly HashSet<string> _running = [];

    /// <summary>
    /// Starts resolving the group's expressions, unless that is in progress. <paramref name="maySee"/> limits the result to authorized
    /// topics.
    /// </summary>
    public void Match(string groupId, Func<string, bool>? maySee)
    {
        if (_running.Add(groupId))
        {
            coordinator.Loop.Post(new ActionTask(() => Begin(groupId, maySee)));
        }
    }

    /// <summary>Whether the topics have changed since the last resolution, and the minimum refresh interval has elapsed.</summary>
    public bool IsBehind(string groupId, long nowMs) => !_last.TryGetValue(groupId, out var last)
        || (!ReferenceEquals(last.Topics, coordinator.Image.Topics)
            && Math.Abs(nowMs - last.AtMs) >= ConsumerGroupConfig.PatternRefreshMinMs);

    /// <summary>Clears all results and abandons running jobs.</summary>
    public void Clear()
    {
        _last.Clear();
        _running.Clear();
    }

    private void Begin(string groupId, Func<string, bool>? maySee)
    {
        if (coordinator.Find(groupId) is not ConsumerGroup group || !_running.Contains(groupId))
        {
            _running.Remove(groupId);
            return;
        }

        var image = coordinator.Image;
        (string Text, TopicPattern Pattern)[] patterns =
            [.. group.MemberPatterns.Order(StringComparer.Ordinal).Select(text => (text, TopicPattern.Of(text)))];
        if (background is null || image.Topics.Count * patterns.Sum(each => each.Pattern.Size) <= StepsInTurnMax)
        {
            End(groupId, image, Resolve(patterns, image, maySee, coordinator.Loop.NowWallMs));
            return;
        }

        var nowMs = coordinator.Loop.NowWallMs;
        background.Post(new ActionTask(() =>
        {
            var resolved = Resolve(patterns, image, maySee, nowMs);
            coordinator.Loop.Post(new ActionTask(() => End(groupId, image, resolved)));
        }));
    }

    private void End(string groupId, MetadataImage image, SortedDictionary<string, ResolvedPattern> resolved)
    {
        if (_running.Remove(groupId) && coordinator.IsActive)
        {
            _last[groupId] = (image.Topics, coordinator.Loop.NowWallMs);
            coordinator.Submit(new PatternsMatchedChore(groupId, resolved));
        }
    }

    private static SortedDictionary<string, ResolvedPattern> Resolve(
        (string Text, TopicPattern Pattern)[] patterns, MetadataImage image, Func<string, bool>? maySee, long nowMs)
    {
        var resolved = new SortedDictionary<string, ResolvedPattern>(StringComparer.Ordinal);
        foreach (var (text, pattern) in patterns)
        {
            var topics = pattern.Match(image.Topics.All.Select(topic => topic.Name));
            resolved[text] = new ResolvedPattern(maySee is null ? topics : [.. topics.Where(maySee)], image.EndOffset, nowMs);
        }

        return resolved;
    }
}

/// <summary>Records a group's resolved regular expressions, and bumps the group epoch if their topics changed.</summary>
internal sealed class PatternsMatchedChore(string groupId, SortedDictionary<string, ResolvedPattern> resolved) : GroupChore
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator machine, Decision<GroupRecord> decision, long nowMs)
    {
        if (machine.Find(groupId) is not ConsumerGroup group)
        {
            return;
        }

        var after = new Dictionary<string, ResolvedPattern>(group.Patterns);
        var changed = false;
        foreach (var (pattern, matched) in resolved)
        {
            if (group.PatternCount(pattern) == 0)
            {
                continue;
            }

            var before = group.Patterns.GetValueOrDefault(pattern);
            var differs = !(before?.Topics.SequenceEqual(matched.Topics) ?? false);
            if (differs || matched.TimestampMs - before!.TimestampMs >= machine.Config.Consumer.PatternRefreshIntervalMs)
            {
                decision.Add(new ConsumerPatternRecord(groupId, pattern, matched.ToValue()));
                after[pattern] = matched;
                changed |= differs;
            }
        }

        if (changed)
        {
            GroupEpoch.Raise(
                group, GroupTopics.Of(after, group.Members, machine.Image), new GroupTurn(machine, decision, nowMs));
        }
    }
}
