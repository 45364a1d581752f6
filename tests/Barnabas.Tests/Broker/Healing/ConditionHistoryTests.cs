using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Healing;

public sealed class ConditionHistoryTests : IClock
{
    private readonly List<Condition> _current = [];
    private readonly ConditionHistory _history;

    public ConditionHistoryTests() => _history = new ConditionHistory(1, this, list => list.AddRange(_current));

    public long WallMs { get; private set; } = 1000;

    public long MonotonicUs => WallMs * 1000;

    [Fact]
    public void Ended_condition_is_kept_for_a_day_and_counts_its_relapses()
    {
        _current.Add(Create("a"));
        Assert.Equal((1000, -1, 1, "is", "repair"), DescribeOnly());
        WallMs = 5000;
        _history.Refresh();
        (WallMs, _) = (9000, _current.Remove(Create("a")));
        Assert.Equal((1000, 5000, 1, "was", "nothing"), DescribeOnly());

        _current.Add(Create("a"));
        Assert.Equal((9000, -1, 2, "is", "repair"), DescribeOnly());
        _current.Clear();
        WallMs += ConditionHistory.RetentionMs;
        Assert.Equal((9000, 9000, 2, "was", "nothing"), DescribeOnly());
        WallMs++;
        Assert.Empty(_history.Describe().Conditions);
    }

    [Fact]
    public void Repeated_event_is_one_condition_until_its_hold_ends()
    {
        _history.Record(Create("a"), holdMs: 100);
        WallMs = 1099;
        _history.Record(Create("a"), holdMs: 100);
        WallMs = 1198;
        Assert.Equal((1000, -1, 1, "is", "repair"), DescribeOnly());
        WallMs = 1199;
        Assert.Equal((1000, 1099, 1, "was", "nothing"), DescribeOnly());
    }

    [Fact]
    public void Event_that_its_source_lists_at_the_next_refresh_is_one_occurrence()
    {
        _history.Record(Create("a"), holdMs: 100);
        _history.Refresh();
        _current.Add(Create("a"));
        WallMs = 6000;
        Assert.Equal((1000, -1, 1, "is", "repair"), DescribeOnly());
    }

    [Fact]
    public void Report_is_bounded_and_names_the_kinds_that_it_truncates()
    {
        _history.Record(Create("ended"));
        _current.AddRange(Enumerable.Range(0, ConditionHistory.MaxPerKind).Select(index => Create($"{index}")));
        var full = _history.Describe();
        Assert.Equal(_current.Select(each => each.Subject), full.Conditions.Select(each => each.Subject));
        Assert.Empty(full.LimitedConditionKinds);

        _current.AddRange([Create("excess"), Create("other") with { Kind = ConditionKind.DiskFull, Cause = new string('x', 10_000) }]);
        var limited = _history.Describe();
        Assert.Equal(ConditionHistory.MaxPerKind + 1, limited.Conditions.Count);
        Assert.Equal([(sbyte)ConditionKind.ReplicaDamaged], limited.LimitedConditionKinds);
        Assert.Equal(ConditionHistory.MaxTextLength, limited.Conditions.Single(each => each.Subject == "other").Cause.Length);
    }

    private static Condition Create(string subject) =>
        new(ConditionKind.ReplicaDamaged, subject)
        {
            Cause = "is",
            PastCause = "was",
            Remedy = "repair",
        };

    private (long, long, int, string, string) DescribeOnly()
    {
        var only = Assert.Single(_history.Describe().Conditions);
        return (only.SinceMs, only.EndedMs, only.Count, only.Cause, only.Remedy);
    }
}
