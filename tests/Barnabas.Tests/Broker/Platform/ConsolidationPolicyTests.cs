using Barnabas.Broker.Platform;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>Tests which loads one thread may serve for two.</summary>
public sealed class ConsolidationPolicyTests
{
    // The load of one window of 100 ms.
    private static readonly ThreadLoad Light = new(CpuUs: 30_000, BusyUs: 40_000, OwnTurns: 500, Turns: 1000, PartnerIterationUs: 0);

    private readonly ConsolidationPolicy _policy;
    private ThreadLoad _total;
    private long _nowUs;

    public ConsolidationPolicyTests() => _policy = new(() => _total);

    [Theory]
    [InlineData("light", true, true), InlineData("between the limits", false, true), InlineData("heavy", false, false)]
    [InlineData("rare", false, false), InlineData("large", false, false), InlineData("blocked", false, false)]
    [InlineData("waits for a disk", true, false)]
    public void Load_decides(string name, bool begins, bool continues)
    {
        var load = name switch
        {
            "between the limits" => Light with { CpuUs = 55_000 },
            "heavy" => Light with { CpuUs = 70_000 },
            "rare" => Light with { OwnTurns = 20 },
            "large" => Light with { OwnTurns = 50, Turns = 100 },
            "blocked" => Light with { PartnerIterationUs = 30_000 },
            "waits for a disk" => Light with { BusyUs = 95_000 },
            _ => Light,
        };
        Assert.Equal((begins, continues), (_policy.ShouldBegin(Run(load)), !_policy.ShouldEnd(Run(load))));
    }

    [Theory, InlineData(0, 5), InlineData(100_000, 101), InlineData(60_000_000, 6600)]
    public void Blocked_partner_ends_it_within_the_window_and_the_pause_grows_with_the_wait(long waitUs, int windows)
    {
        Assert.True(_policy.ShouldBegin(Run(Light)));
        _total = _total with { PartnerIterationUs = 30_000 };
        Assert.True(_policy.ShouldEnd(_nowUs + 30_000));
        _policy.OnEnded(_nowUs + 30_000 + waitUs);
        Assert.Equal(windows, Enumerable.Range(0, 10_000).TakeWhile(_ => !_policy.ShouldBegin(Run(Light))).Count());
    }

    private long Run(ThreadLoad load)
    {
        _total = new(
            _total.CpuUs + load.CpuUs,
            _total.BusyUs + load.BusyUs,
            _total.OwnTurns + load.OwnTurns,
            _total.Turns + load.Turns,
            load.PartnerIterationUs
        );
        return _nowUs += ConsolidationPolicy.WindowUs;
    }
}
