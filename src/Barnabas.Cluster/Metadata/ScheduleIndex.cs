using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Metadata;

/// <summary>Finds the schedule topics that write to a topic, which need not exist. Immutable; any thread may read it.</summary>
public sealed class ScheduleIndex
{
    internal static readonly ScheduleIndex Empty = new(
        PersistentMap<string, Sources>.Empty(StringComparer.Ordinal),
        PersistentMap<string, Sources>.Empty(StringComparer.Ordinal)
    );

    private readonly PersistentMap<string, Sources> _byTarget;
    private readonly PersistentMap<string, Sources> _byCheckTopic;

    private ScheduleIndex(PersistentMap<string, Sources> byTarget, PersistentMap<string, Sources> byCheckTopic)
    {
        _byTarget = byTarget;
        _byCheckTopic = byCheckTopic;
    }

    /// <summary>Returns whether a schedule topic has <paramref name="topic"/> as its target.</summary>
    public bool IsTarget(string topic) => _byTarget.Find(topic) is not null;

    /// <summary>Returns the schedule topics that have <paramref name="topic"/> as their target, in ordinal order.</summary>
    public IEnumerable<string> WithTarget(string topic) => _byTarget.Find(topic)?.Topics.Values ?? [];

    /// <summary>Returns the schedule topics that have <paramref name="topic"/> as their check topic, in ordinal order.</summary>
    public IEnumerable<string> WithCheckTopic(string topic) => _byCheckTopic.Find(topic)?.Topics.Values ?? [];

    /// <summary>Returns the topics that are a target in only one of the two indexes.</summary>
    internal IEnumerable<string> GetChangedTargets(ScheduleIndex after) =>
        _byTarget
            .ChangesTo(after._byTarget)
            .Where(change => change.Before is null || change.After is null)
            .Select(change => (change.After ?? change.Before)!.Destination);

    /// <summary>Returns the index after a change to a topic's settings.</summary>
    internal ScheduleIndex With(string topic, PersistentMap<string, string> before, PersistentMap<string, string> after)
    {
        var byTarget = Move(_byTarget, topic, before.Find(ScheduleSettings.TargetKey), after.Find(ScheduleSettings.TargetKey));
        var byCheckTopic = Move(
            _byCheckTopic,
            topic,
            before.Find(ScheduleSettings.CheckTopicKey),
            after.Find(ScheduleSettings.CheckTopicKey)
        );
        return byTarget == _byTarget && byCheckTopic == _byCheckTopic ? this : new ScheduleIndex(byTarget, byCheckTopic);
    }

    private static PersistentMap<string, Sources> Move(PersistentMap<string, Sources> index, string topic, string? from, string? to)
    {
        from = from?.Trim();
        to = to?.Trim();
        if (from == to)
        {
            return index;
        }

        if (from is not null)
        {
            var remaining = index.Find(from)!.Topics.Remove(topic);
            index = remaining.Count == 0 ? index.Remove(from) : index.Set(from, new Sources(from, remaining));
        }

        if (to is not null)
        {
            var topics = index.Find(to)?.Topics ?? PersistentMap<string, string>.Empty(StringComparer.Ordinal);
            index = index.Set(to, new Sources(to, topics.Set(topic, topic)));
        }

        return index;
    }

    private sealed record Sources(string Destination, PersistentMap<string, string> Topics);
}
