using Barnabas.Histories.Model;

namespace Barnabas.Tests.Histories;

/// <summary>Tests that a former member's delayed commit explains a lower offset only if every condition holds.</summary>
public sealed class DelayedCommitTests
{
    private const string P = "a-0",
        Q = "a-1",
        Timeout = "TimeoutException";

    [Theory]
    [InlineData(Timeout, true, 1, 0)]
    [
        InlineData(Timeout, true, 0, 3),
        InlineData(Timeout, true, 2, 3),
        InlineData(Timeout, false, 1, 3),
        InlineData("CommitFailedException", true, 1, 3)
    ]
    public void Commit_must_lack_an_epoch_time_out_and_have_the_same_offset(string error, bool hasLeft, long read, int regressions) =>
        AssertRegressions(
            regressions,
            Begin()
                .UnconfirmedCommit("m", "g", P, 1, error, hasLeft)
                .Committed("n", "g", P, read)
                .Heartbeat("n", "", 3, P)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, $"{read}:x", 3)
                .CommitOffset("n", "g", P, read + 1)
        );

    [Fact]
    public void Read_before_the_commit_is_a_regression() => AssertRegressions(1, Delay(Begin().Committed("n", "g", P, 1)));

    [Fact]
    public void Decrease_in_a_group_that_kept_a_member_is_a_regression() =>
        AssertRegressions(1, Delay(Begin()).Committed("n", "g", P, 1).CommitOffset("n", "g", P, 6));

    [Fact]
    public void Second_decrease_is_a_regression() =>
        AssertRegressions(
            1,
            Delay(Begin()).Committed("n", "g", P, 1).Heartbeat("n", "", 3, P).CommitOffset("n", "g", P, 2).Committed("n", "g", P, 1)
        );

    [Theory]
    [InlineData(2, 0), InlineData(7, 1)]
    public void Commit_takes_effect_in_all_its_partitions(long read, int regressions) =>
        AssertRegressions(
            regressions,
            Delay(Begin().And(Q, 7)).And(Q, 2).Committed("n", "g", P, 1).And(Q, read).Heartbeat("n", "", 3, Q).CommitOffset("n", "g", Q, 7)
        );

    [Fact]
    public void Commit_may_first_be_visible_in_a_partition_that_it_advances() =>
        AssertRegressions(0, Delay(Begin().And(Q, 1)).And(Q, 2).Committed("n", "g", Q, 2).Committed("n", "g", P, 1));

    [Fact]
    public void Later_decrease_in_another_partition_is_a_regression() =>
        AssertRegressions(
            1,
            Delay(Begin())
                .And(Q, 2)
                .Committed("n", "g", P, 1)
                .Heartbeat("n", "", 3, Q)
                .CommitOffset("n", "g", Q, 7)
                .Committed("n", "g", Q, 2)
        );

    [Fact]
    public void Commit_that_was_visible_does_not_take_effect_again() =>
        AssertRegressions(
            1,
            Delay(new HistoryBuilder().Reader("m", "g").Reader("n", "g"))
                .Committed("n", "g", P, 1)
                .CommitOffset("n", "g", P, 5)
                .Committed("n", "g", P, 1)
        );

    private static HistoryBuilder Begin() =>
        new HistoryBuilder().Reader("m", "g").Reader("n", "g").Heartbeat("n", "", 1, P).CommitOffset("n", "g", P, 5);

    private static HistoryBuilder Delay(HistoryBuilder history) => history.UnconfirmedCommit("m", "g", P, 1, Timeout, hasLeft: true);

    private static void AssertRegressions(int expected, HistoryBuilder history) =>
        Assert.Equal(expected, history.Final(P, "").Check().Count(anomaly => anomaly.Kind == "OffsetRegressions"));
}
