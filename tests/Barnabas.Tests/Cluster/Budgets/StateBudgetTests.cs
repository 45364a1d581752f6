using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Security;

namespace Barnabas.Tests.Cluster.Budgets;

/// <summary>Checks the limits, the throttle and the reports of one budget.</summary>
public sealed class StateBudgetTests
{
    private const long Max = 8 << 20,
        Second = 1_000_000,
        Day = 86_400 * Second;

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

    [Fact]
    public void Allowance_follows_the_loaded_partitions_and_shifts_the_limits()
    {
        Inherit(partitions: 4);
        Load(Max);
        Assert.Equal(Max / 4 * 5, _budget.BudgetBytes);
        Load(3 * Max, partition: 1);
        Assert.Equal(5 * Max, _budget.BudgetBytes);
        Assert.True(_budget.HasCapacity(Max, isNew: true));
        Assert.False(_budget.Admit(Max + (Max / 4) + 1, isNew: false, Identify("a"), 0));

        _isLowOnMemory = true;
        Assert.False(_budget.Admit(1, isNew: true, Identify("a"), 0));
    }

    [Fact]
    public void Large_partition_keeps_its_allowance_when_the_others_are_unloaded()
    {
        Inherit(partitions: 3);
        _budget.InheritPartition(2, 0);
        Load(2 * Max);
        Load(Max, partition: 1);
        _budget.SetLoaded(1, isLoaded: false);
        Assert.Equal(2 * Max / 4 * 5, _budget.BudgetBytes);
    }

    [Fact]
    public void Restart_keeps_the_measurements_and_measures_the_other_partitions()
    {
        Inherit(partitions: 2);
        _budget.Restore(InheritedState.Unknown.Add(0, Max));
        Load(2 * Max);
        Load(3 * Max, partition: 1);
        Assert.Equal(5 * Max, _budget.BudgetBytes);
    }

    [Fact]
    public void Restart_ends_the_measurement_of_producers()
    {
        var budget = new StateBudget(ClientStateKind.ProducerIds, Max);
        budget.SetLoaded(0, isLoaded: true);
        budget.Restore(InheritedState.Unknown.Add(0, 4 * Max));
        budget.InheritTotal(5 * Max);
        Assert.Equal(5 * Max, budget.BudgetBytes);
    }

    [Fact]
    public void Failover_after_a_flood_inherits_no_more_than_the_largest_earlier_partition()
    {
        Inherit(partitions: 2);
        Load(Max);
        _budget.Add(Max / 2);
        Assert.False(_budget.Admit(1, isNew: true, Identify("runaway"), 0));
        Load(Max / 2 * 3, partition: 1);
        Assert.Equal(2 * Max / 4 * 5, _budget.BudgetBytes);
    }

    [Fact]
    public void Inherited_state_is_nearly_used_only_above_its_allowance()
    {
        Inherit(partitions: 1);
        Load(2 * Max);
        _budget.Add(Max / 2);
        Assert.False(_budget.IsNearlyUsed);
        _budget.Add(1);
        Assert.True(_budget.IsNearlyUsed);
    }

    [Fact]
    public void Allowance_ends_only_after_a_whole_day_with_headroom()
    {
        Inherit(partitions: 1);
        Load(2 * Max);
        long Review(long usedBytes, long nowUs)
        {
            _budget.Add(usedBytes - _budget.UsedBytes);
            _budget.ReviewAllowance(nowUs);
            return _budget.BudgetBytes;
        }

        Assert.True(Review(Max / 2, 0) > Max);
        Assert.True(Review(Max - 1, Day) > Max);
        Assert.True(Review(Max / 2, 2 * Day) > Max);
        Assert.True(Review(Max / 2, (3 * Day) - 1) > Max);
        Assert.Equal(Max, Review(Max / 2, 3 * Day));
        _budget.InheritPartition(0, 4 * Max);
        Assert.Equal(Max, _budget.BudgetBytes);
    }

    [Fact]
    public void Allowance_does_not_end_while_its_partition_is_not_loaded()
    {
        _budget.Restore(InheritedState.Unknown.Add(0, 2 * Max));
        _budget.ReviewAllowance(0);
        _budget.ReviewAllowance(Day);
        Load(2 * Max);
        Assert.Equal(2 * Max / 4 * 5, _budget.BudgetBytes);
    }

    private void Inherit(int partitions)
    {
        _budget.Restore(InheritedState.Unknown);
        _budget.CountPartitions(partitions);
    }

    private void Load(long bytes, int partition = 0)
    {
        _budget.InheritPartition(partition, bytes);
        _budget.SetLoaded(partition, isLoaded: true);
        _budget.Add(bytes);
    }

    private static ClientIdentity Identify(string clientId) => new(Principal.Anonymous, clientId, "127.0.0.1");

    private int CountAdmitted(string prefix, bool isNew, long nowUs) =>
        Enumerable.Range(0, 1000).Count(i => _budget.Admit(1024, isNew, Identify($"{prefix}{i}"), nowUs));
}
