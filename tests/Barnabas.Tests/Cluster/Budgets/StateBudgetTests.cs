using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Security;

namespace Barnabas.Tests.Cluster.Budgets;

/// <summary>Checks the limits, the throttle and the reports of one budget.</summary>
public sealed class StateBudgetTests
{
    private const long Max = 8 << 20,
        Second = 1_000_000;

    private readonly List<StateBudgetStatus> _reports = [];
    private readonly StateBudget _budget;
    private bool _isLowOnMemory;

    public StateBudgetTests() => _budget = new(ClientStateKind.Groups, Max) { IsLowOnMemory = () => _isLowOnMemory, Report = _reports.Add };

    [Theory, InlineData(true, 8), InlineData(false, 11)]
    public void Above_the_limit_a_runaway_client_is_throttled_and_others_continue(bool isNew, int eighths)
    {
        _budget.Add((Max / 8 * eighths) - 1024);
        Assert.Equal(1000, CountAdmitted("runaway-", isNew, nowUs: 0));
        _budget.Add(1024);
        Assert.Equal(121, CountAdmitted("runaway-", isNew, nowUs: 0));
        Assert.Equal(20, CountAdmitted("runaway-", isNew, nowUs: 10 * Second));
        Assert.True(_budget.Admit(1024, isNew, Identify("orders"), 10 * Second));

        _budget.Add(Max / 8);
        Assert.False(_budget.Admit(1024, isNew, Identify("payments"), 10 * Second));
    }

    [Theory, InlineData(true, 8), InlineData(false, 11)]
    public void Client_that_leaks_for_a_day_does_not_lock_out_the_others(bool isNew, int eighths)
    {
        const long Day = 86_400 * Second;
        _budget.Add(Max / 8 * eighths);
        for (var nowUs = 0L; nowUs < Day; nowUs += Second)
        {
            _budget.Add(_budget.Admit(1024, isNew, Identify("runaway"), nowUs) ? 1024 : 0);
        }

        for (var i = 0; i < 100; i++)
        {
            Assert.True(_budget.Admit(1024, isNew, Identify("orders"), Day));
            _budget.Add(1024);
        }
    }

    [Fact]
    public void Low_memory_rejects_only_new_state()
    {
        _isLowOnMemory = true;
        Assert.False(_budget.Admit(1, isNew: true, Identify("a"), 0));
        Assert.True(_budget.Admit(1, isNew: false, Identify("a"), 0));
    }

    [Fact]
    public void Rejections_are_attributed_and_reported_once_a_minute()
    {
        Assert.Equal(new StateBudgetStatus(ClientStateKind.Groups, 0, Max, 0, null, null, null), _budget.GetStatus());
        _budget.Add(2 * Max);
        CountAdmitted("runaway-", isNew: true, nowUs: 0);
        _budget.Admit(1, isNew: true, Identify("orders"), 59 * Second);
        Assert.Single(_reports);

        _budget.Admit(1, isNew: true, Identify(new string('x', 30_000)), 60 * Second);
        Assert.Equal(
            new(ClientStateKind.Groups, 2 * Max, Max, 1002, Identify(new string('x', 200)), Identify("runaway-999"), 60 * Second),
            _reports[1]
        );
    }

    private static ClientIdentity Identify(string clientId) => new(Principal.Anonymous, clientId, "127.0.0.1");

    private int CountAdmitted(string prefix, bool isNew, long nowUs) =>
        Enumerable.Range(0, 1000).Count(i => _budget.Admit(1024, isNew, Identify($"{prefix}{i}"), nowUs));
}
