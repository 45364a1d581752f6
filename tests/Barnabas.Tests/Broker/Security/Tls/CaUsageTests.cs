using Barnabas.Broker.Security.Tls;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>
/// Clients choose their certificate subjects, so the tracked subjects are bounded. The bound must not make a CA appear unused.
/// </summary>
public sealed class CaUsageTests
{
    private static readonly TrustedAuthority Old = new("CN=old", "2026-12-31"),
        New = new("CN=new", "2036-12-31");

    [Fact]
    public void Most_recently_used_subjects_are_retained()
    {
        var uses = new CaUsageTracker();
        var open = uses.Begin(Old, "open");
        uses.End(uses.Begin(New, "rare"), nowMs: 1);
        for (var i = 0; i < 3 * CaUsageTracker.MaxSubjects; i++)
        {
            uses.End(uses.Begin(Old, $"{i}"), nowMs: i);
        }

        var all = uses.GetAll(nowMs: 10_000);
        Assert.Equal(CaUsageTracker.MaxSubjects + 1, all.Count);
        Assert.Contains((New, "rare", 1), all);
        Assert.Contains((Old, "open", 10_000), all);
        Assert.Contains((Old, "2999", 2999), all);
        uses.End(open, nowMs: 20_000);
        Assert.Contains((Old, "open", 20_000), uses.GetAll(nowMs: 30_000));
    }

    [Fact]
    public void Connected_subjects_beyond_the_limit_share_one_entry()
    {
        var uses = new CaUsageTracker();
        var all = Enumerable.Range(0, 2 * CaUsageTracker.MaxSubjects).Select(i => uses.Begin(Old, $"{i}")).ToList();
        Assert.Equal(CaUsageTracker.MaxSubjects + 1, uses.GetAll(nowMs: 5).Count);
        Assert.Contains((Old, CaUsageTracker.Others, 5), uses.GetAll(nowMs: 5));
        all.ForEach(use => uses.End(use, nowMs: 6));
        Assert.All(uses.GetAll(nowMs: 7), use => Assert.Equal(6, use.LastMs));
    }
}
