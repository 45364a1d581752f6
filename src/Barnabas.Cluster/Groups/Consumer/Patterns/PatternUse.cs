using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Cluster.Groups.Consumer.Patterns;

/// <summary>Maintains a group's regular expressions as members change their subscriptions. Stateless.</summary>
internal static class PatternUse
{
    /// <summary>Validates an expression that is new to the group. Returns null if it is valid.</summary>
    public static GroupError? Validate(ConsumerGroup group, ConsumerMember before, ConsumerMember after)
    {
        if (after.Pattern.Length == 0 || after.Pattern == before.Pattern || group.PatternCount(after.Pattern) > 0)
        {
            return null;
        }

        return TopicPattern.Validate(after.Pattern) is { } error
            ? new GroupError(ErrorCode.InvalidRegularExpression, $"Cannot subscribe to the pattern '{after.Pattern}': {error}.")
            : null;
    }

    /// <summary>Deletes the member's previous expression if no other member uses it.</summary>
    public static void Drop(ConsumerGroup group, ConsumerMember before, ConsumerMember after, in GroupContext turn)
    {
        if (before.Pattern.Length > 0 && before.Pattern != after.Pattern && group.PatternCount(before.Pattern) == 1)
        {
            turn.Decision.Add(new ConsumerPatternRecord(group.Id, before.Pattern, null));
        }
    }

    /// <summary>
    /// Whether the member's topics change immediately, because it removed its regular expression or switched to an expression that is
    /// already resolved.
    /// </summary>
    public static bool BumpsEpoch(ConsumerGroup group, ConsumerMember before, ConsumerMember after) =>
        before.Pattern != after.Pattern && (after.Pattern.Length == 0 || group.Patterns.ContainsKey(after.Pattern));

    /// <summary>
    /// Resolves the group's expressions if one is new, the topics have changed, or the refresh interval has elapsed. As in Kafka, the
    /// result is limited to the topics that the triggering member may describe.
    /// </summary>
    public static void Refresh(ConsumerGroup group, ConsumerMember member, Func<string, bool>? isAuthorized, in GroupContext turn)
    {
        if (member.Pattern.Length == 0)
        {
            return;
        }

        if (
            !group.Patterns.TryGetValue(member.Pattern, out var resolved)
            || turn.NowMs - resolved.TimestampMs >= turn.Coordinator.Config.Consumer.PatternRefreshIntervalMs
            || turn.Coordinator.Patterns.IsStale(group.Id, turn.NowMs)
        )
        {
            turn.Coordinator.Patterns.Match(group.Id, isAuthorized);
        }
    }
}
