using System.Collections.Immutable;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Cluster.Groups.Consumer.Patterns;

/// <summary>
/// Resolves a group's regular expressions to topic names, after the heartbeat that triggers the resolution has been decided. Small jobs run
/// on the coordinator's loop, and large jobs in the background. Soft state, owned by the coordinator's loop.
/// </summary>
/// <param name="coordinator">The coordinator.</param>
/// <param name="background">A loop for long-running work, or null to always use the coordinator's loop.</param>
internal sealed class PatternMatching(GroupCoordinator coordinator, Loop? background)
{
    private const long MaxStepsOnLoop = 100_000;

    private readonly Dictionary<string, (TopicsImage Topics, long AtMs)> _last = [];
    private readonly HashSet<string> _running = [];

    /// <summary>
    /// Starts resolving the group's expressions, unless that is in progress. <paramref name="isAuthorized"/> limits the result to
    /// authorized topics.
    /// </summary>
    public void Match(string groupId, Func<string, bool>? isAuthorized)
    {
        if (_running.Add(groupId))
        {
            coordinator.Loop.Post(new ActionTask(() => Begin(groupId, isAuthorized)));
        }
    }

    /// <summary>Whether the topics have changed since the last resolution, and the minimum refresh interval has elapsed.</summary>
    public bool IsStale(string groupId, long nowMs) =>
        !_last.TryGetValue(groupId, out var last)
        || (
            !ReferenceEquals(last.Topics, coordinator.Image.Topics)
            && Math.Abs(nowMs - last.AtMs) >= ConsumerGroupConfig.MinPatternRefreshMs
        );

    /// <summary>Clears all results and abandons running jobs.</summary>
    public void Clear()
    {
        _last.Clear();
        _running.Clear();
    }

    private void Begin(string groupId, Func<string, bool>? isAuthorized)
    {
        if (coordinator.Find(groupId) is not ConsumerGroup group || !_running.Contains(groupId))
        {
            _running.Remove(groupId);
            return;
        }

        var image = coordinator.Image;
        (string Text, TopicPattern Pattern)[] patterns =
        [
            .. group.MemberPatterns.Order(StringComparer.Ordinal).Select(text => (text, TopicPattern.Compile(text))),
        ];
        if (background is null || image.Topics.Count * patterns.Sum(entry => entry.Pattern.Size) <= MaxStepsOnLoop)
        {
            End(groupId, image, Resolve(patterns, image, isAuthorized, coordinator.Loop.NowWallMs));
            return;
        }

        var nowMs = coordinator.Loop.NowWallMs;
        background.Post(
            new ActionTask(() =>
            {
                var resolved = Resolve(patterns, image, isAuthorized, nowMs);
                coordinator.Loop.Post(new ActionTask(() => End(groupId, image, resolved)));
            })
        );
    }

    private void End(string groupId, MetadataImage image, SortedDictionary<string, ResolvedPattern> resolved)
    {
        if (_running.Remove(groupId) && coordinator.IsActive)
        {
            _last[groupId] = (image.Topics, coordinator.Loop.NowWallMs);
            coordinator.Submit(new RecordResolvedPatternsOperation(groupId, resolved));
        }
    }

    private static SortedDictionary<string, ResolvedPattern> Resolve(
        (string Text, TopicPattern Pattern)[] patterns,
        MetadataImage image,
        Func<string, bool>? isAuthorized,
        long nowMs
    )
    {
        var resolved = new SortedDictionary<string, ResolvedPattern>(StringComparer.Ordinal);
        foreach (var (text, pattern) in patterns)
        {
            var topics = pattern.Match(image.Topics.All.Select(topic => topic.Name));
            resolved[text] = new ResolvedPattern(isAuthorized is null ? topics : [.. topics.Where(isAuthorized)], image.EndOffset, nowMs);
        }

        return resolved;
    }
}

/// <summary>Records a group's resolved regular expressions, and bumps the group epoch if their topics changed.</summary>
internal sealed class RecordResolvedPatternsOperation(string groupId, SortedDictionary<string, ResolvedPattern> resolved)
    : InternalGroupOperation
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (stateMachine.Find(groupId) is not ConsumerGroup group)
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
            if (differs || matched.TimestampMs - before!.TimestampMs >= stateMachine.Config.Consumer.PatternRefreshIntervalMs)
            {
                decision.Add(new ConsumerPatternRecord(groupId, pattern, matched.ToValue()));
                after[pattern] = matched;
                changed |= differs;
            }
        }

        if (changed)
        {
            GroupEpoch.Bump(
                group,
                GroupTopics.Resolve(after, group.Members, stateMachine.Image),
                new GroupContext(stateMachine, decision, nowMs)
            );
        }
    }
}
