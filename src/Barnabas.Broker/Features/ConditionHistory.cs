using Barnabas.Base.Seams;
using Barnabas.Messages;
using Reported = Barnabas.Messages.DescribeStatisticsResponse.Condition;

namespace Barnabas.Broker.Features;

/// <summary>
/// The current conditions of a broker, and those that have ended within a day. It keeps them in memory only, because the disk may be what
/// fails. Thread-safe.
/// </summary>
/// <param name="nodeId">The broker's ID.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="listCurrent">Adds the current conditions to a list, without blocking.</param>
internal sealed class ConditionHistory(int nodeId, IClock clock, Action<List<Condition>> listCurrent)
{
    /// <summary>The number of conditions of one kind that are kept. Current conditions displace those that have ended.</summary>
    public const int MaxPerKind = 100;

    /// <summary>The number of characters after which a text is truncated.</summary>
    public const int MaxTextLength = 500;

    /// <summary>The time for which a condition is kept after its end.</summary>
    public const long RetentionMs = 86_400_000;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<ConditionKind, List<Entry>> _entries = [];
    private List<sbyte> _limitedKinds = [];

    /// <summary>Records an event. It counts as current for <paramref name="holdMs"/>, so that its repetitions form one condition.</summary>
    public void Record(Condition condition, long holdMs = 0)
    {
        lock (_lock)
        {
            var nowMs = clock.WallMs;
            var entry = Observe(condition, nowMs);
            entry?.IsListed = false;
            entry?.AwaitsSource = true;
            entry?.HeldUntilMs = nowMs + holdMs;
        }
    }

    /// <summary>Reads the sources. A condition that its source no longer lists has ended when it was last listed.</summary>
    public void Refresh()
    {
        lock (_lock)
        {
            List<Condition> current = [];
            listCurrent(current);
            var nowMs = clock.WallMs;
            var keys = current.Select(condition => (condition.Kind, condition.Subject)).ToHashSet();
            foreach (var (kind, entries) in _entries)
            {
                foreach (var entry in entries)
                {
                    entry.IsListed = (entry.IsListed || entry.AwaitsSource) && keys.Contains((kind, entry.Condition.Subject));
                    entry.AwaitsSource &= nowMs < entry.HeldUntilMs;
                }

                entries.RemoveAll(entry => !entry.IsCurrent(nowMs) && nowMs - entry.LastSeenMs > RetentionMs);
            }

            _limitedKinds = [];
            foreach (var condition in current)
            {
                if (Observe(condition, nowMs) is { } entry)
                {
                    entry.IsListed = true;
                }
                else if (!_limitedKinds.Contains((sbyte)condition.Kind))
                {
                    _limitedKinds.Add((sbyte)condition.Kind);
                }
            }
        }
    }

    /// <summary>Reads the sources, and returns all conditions, ordered by kind.</summary>
    public DescribeStatisticsResponse Describe()
    {
        lock (_lock)
        {
            Refresh();
            var nowMs = clock.WallMs;
            return new()
            {
                NodeId = nodeId,
                Conditions = [.. _entries.Values.SelectMany(entries => entries).Select(entry => Describe(entry, entry.IsCurrent(nowMs)))],
                LimitedConditionKinds = _limitedKinds,
            };
        }
    }

    private static Reported Describe(Entry entry, bool isCurrent)
    {
        var condition = entry.Condition;
        return new()
        {
            Kind = (sbyte)condition.Kind,
            Severity = (sbyte)condition.Severity,
            Subject = Truncate(condition.Subject),
            PeerId = condition.PeerId,
            Topic = condition.Topic,
            Partition = condition.Partition,
            SinceMs = entry.SinceMs,
            EndedMs = isCurrent ? -1 : entry.LastSeenMs,
            Count = entry.Count,
            Cause = Truncate(isCurrent ? condition.Cause : condition.PastCause),
            Action = Truncate(condition.Action),
            Remedy = Truncate(isCurrent ? condition.Remedy : condition.FollowUp),
        };
    }

    private static string Truncate(string text) =>
        text.Length <= MaxTextLength ? text : text[..(MaxTextLength - (char.IsLowSurrogate(text[MaxTextLength]) ? 1 : 0))];

    // Returns null if the current conditions of this kind have reached the limit.
    private Entry? Observe(Condition condition, long nowMs)
    {
        if (!_entries.TryGetValue(condition.Kind, out var entries))
        {
            _entries[condition.Kind] = entries = [];
        }

        var entry = entries.Find(known => known.Condition.Subject == condition.Subject);
        if (entry is null)
        {
            if (entries.Count == MaxPerKind)
            {
                if (entries.Where(known => !known.IsCurrent(nowMs)).MinBy(known => known.LastSeenMs) is not { } oldest)
                {
                    return null;
                }

                entries.Remove(oldest);
            }

            entries.Add(entry = new Entry(condition));
        }

        if (!entry.IsCurrent(nowMs))
        {
            (entry.SinceMs, entry.Count) = (nowMs, entry.Count + 1);
        }

        (entry.Condition, entry.LastSeenMs) = (condition, nowMs);
        return entry;
    }

    /// <summary>The latest occurrence of a condition. Owned by the holder of the lock.</summary>
    private sealed class Entry(Condition condition)
    {
        public Condition Condition { get; set; } = condition;

        public long SinceMs { get; set; }

        public long LastSeenMs { get; set; }

        public long HeldUntilMs { get; set; } = long.MinValue;

        public int Count { get; set; }

        public bool IsListed { get; set; }

        /// <summary>Whether the sources have not been read since the hold of an event ended, so that one may continue it.</summary>
        public bool AwaitsSource { get; set; }

        public bool IsCurrent(long nowMs) => IsListed || (nowMs >= LastSeenMs && nowMs < HeldUntilMs);
    }
}
