using Barnabas.Histories.Model;

namespace Barnabas.Tests.Histories;

/// <summary>Tests each group anomaly with a history that has it and a similar one that does not.</summary>
public sealed class GroupAnomalyTests
{
    private const string P = "a-0";

    // Less than a member's maximum pause, but more than half of it.
    private const long Long = 30_000;

    [Theory]
    [InlineData(3, "")]
    [InlineData(5, "")]
    [InlineData(2, "OffsetRegressions")]
    public void Committed_offset_never_decreases(long read, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members()
                .CommitOffset("m", "g", P, 2)
                .CommitOffset("m", "g", P, 5, Outcome.Unknown)
                .CommitOffset("m", "g", P, 3)
                .Committed("n", "g", P, read)
                .Anomalies()
        );

    [Theory]
    [InlineData("consumer", 0, "OffsetRegressions")]
    [InlineData("eager", 90_000, "OffsetRegressions")]
    [InlineData("consumer", 90_000, "")]
    public void Commit_from_an_earlier_membership_is_not_progress(string protocol, long pause, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members(protocol)
                .Poll("m", P, "", 1)
                .Wait(pause)
                .Callback(Operation.Assigned, "m", P)
                .CommitOffset("m", "g", P, 5)
                .Callback(Operation.Revoked, "m", P)
                .CommitOffset("n", "g", P, 3)
                .Committed("n", "g", P, 3)
                .Anomalies()
                .Split(' ')
                .Distinct()
                .First()
        );

    // The polls end the pauses, so that no commit counts as one of a member that may have left.
    [Theory]
    [InlineData(3, 3, false)]
    [InlineData(7, 5, true)]
    public void Read_of_a_commit_from_an_earlier_membership_is_not_progress_but_can_regress(long committed, long read, bool regresses) =>
        Assert.Equal(
            regresses,
            Members("consumer")
                .Poll("m", P, "", 1)
                .Wait(90_000)
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .CommitOffset("m", "g", P, 5)
                .Committed("n", "g", P, 5)
                .Callback(Operation.Revoked, "m", P)
                .Poll("n", P, "", 2)
                .CommitOffset("n", "g", P, committed)
                .Committed("n", "g", P, read)
                .Anomalies()
                .Contains("OffsetRegressions", StringComparison.Ordinal)
        );

    [Theory]
    [InlineData(1, "")]
    [InlineData(2, "UnprocessedCommits")]
    public void Commit_never_passes_an_unprocessed_record(long offset, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder()
                .Producer("p")
                .Send("p", "a", P, 0)
                .Send("p", "b", P, 1)
                .Processor("m", "g")
                .Poll("m", P, "0:a")
                .CommitOffset("m", "g", P, offset)
                .Poll("m", P, "1:b")
                .Final(P, "0:a 1:b")
                .Anomalies()
        );

    [Theory]
    [InlineData(2, "")]
    [InlineData(3, "DirtyReads")]
    public void Uncommitted_offset_is_never_read(long read, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members().CommitOffset("m", "g", P, 2).CommitOffset("m", "g", P, 3, Outcome.Failed).Committed("n", "g", P, read).Anomalies()
        );

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "DirtyReads")]
    public void Transactional_offset_is_visible_only_after_the_commit(bool isAfter, string anomalies)
    {
        var history = Members().Producer("c", "t", group: "h").Init("c").AddOffset("c", "t1", "h", P, 7);
        history = isAfter ? history.Commit("c", "t1").Committed("n", "h", P, 7) : history.Committed("n", "h", P, 7).Commit("c", "t1");
        Assert.Equal(anomalies, history.Final(P, "").Anomalies());
    }

    [Theory]
    [InlineData(5, "")]
    [InlineData(4, "OffsetRegressions")]
    public void End_offset_never_decreases(long end, string anomalies) =>
        Assert.Equal(anomalies, Members().End("m", P, 3).End("m", P, 5).End("n", P, end).Anomalies());

    [Theory]
    [InlineData("2:y", "")]
    [InlineData("1:x 2:y", "OffsetRegressions")]
    public void Member_starts_at_the_committed_offset(string poll, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder()
                .Producer("p")
                .Send("p", "x", P, 1)
                .Send("p", "y", P, 2)
                .Reader("m", "g")
                .CommitOffset("m", "g", P, 2)
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, poll, 1)
                .Final(P, "1:x 2:y")
                .Anomalies()
        );

    [Theory]
    [InlineData(2, "")]
    [InlineData(1, "TwoOwners")]
    public void Partition_has_one_owner_per_epoch(int epoch, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members()
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .Callback(Operation.Lost, "m", P)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", epoch)
                .Anomalies()
        );

    [Theory]
    [InlineData("i", "")]
    [InlineData("j", "TwoOwners")]
    public void Returning_static_member_is_the_same_owner(string instance, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder()
                .Reader("m", "g", instance: "i")
                .Reader("n", "g", instance: instance)
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .Callback(Operation.Revoked, "m", P)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 1)
                .Anomalies()
        );

    [Fact]
    public void Epoch_that_an_owner_reached_later_is_checked() =>
        Assert.Equal(
            "TwoOwners",
            Members()
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 2)
                .Poll("m", P, "", 2)
                .Callback(Operation.Lost, "m", P)
                .Anomalies()
        );

    [Theory]
    [InlineData(true, "TwoOwners")]
    [InlineData(false, "")]
    public void Late_callback_that_the_member_ignores_is_not_ownership(bool has, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members()
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 2)
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 2, has)
                .Anomalies()
        );

    [Theory]
    [InlineData(true, "TwoOwners")]
    [InlineData(false, "")]
    public void Assignment_revoked_within_one_poll_is_not_ownership(bool isPolled, string anomalies)
    {
        var history = Members().Callback(Operation.Assigned, "n", P).Poll("n", P, "", 2).Callback(Operation.Assigned, "m", P);
        history = isPolled ? history.Poll("m", P, "", 3) : history;
        Assert.Equal(anomalies, history.Callback(Operation.Lost, "m", P).CommitOffset("n", "g", P, 2).Anomalies());
    }

    [Theory]
    [InlineData("consumer", 0, "TwoOwners")]
    [InlineData("eager", 90_000, "TwoOwners")]
    [InlineData("consumer", 90_000, "")] // The member paused long enough to have been removed and to have rejoined.
    public void Assignment_of_a_paused_member_may_be_from_an_earlier_membership(string protocol, long pause, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members(protocol)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 2)
                .Wait(pause)
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 2)
                .Anomalies()
        );

    [Theory]
    [InlineData(Outcome.Ok, 0, "TwoOwners")]
    [InlineData(Outcome.Unknown, 0, "")]
    [InlineData(Outcome.Ok, 90_000, "")] // The member paused long enough to have left, and the group may now be empty.
    public void Replaced_member_cannot_commit(Outcome commit, long pause, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members()
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 2)
                .Wait(pause)
                .CommitOffset("m", "g", P, 2, commit)
                .Callback(Operation.Lost, "m", P)
                .Anomalies()
        );

    [Theory]
    [InlineData(Operation.Revoked, "consumer", 0, "TwoOwners")]
    [InlineData(Operation.Revoked, "eager", 0, "TwoOwners")]
    [InlineData(Operation.Revoked, "cooperative", 0, "")] // Members compute the assignment, and one that missed a generation revokes late.
    [InlineData(Operation.Lost, "consumer", 0, "")] // The member was removed without knowing it.
    [InlineData(Operation.Revoked, "consumer", 90_000, "")] // The member paused long enough to have been removed.
    public void Partition_of_a_live_member_is_not_reassigned(Operation callback, string protocol, long pause, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members(protocol)
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .Wait(Long)
                .Poll("m", P, "", 1)
                .Poll("n", P, "", ownsPartition: false)
                .Wait(Long + pause)
                .Callback(Operation.Assigned, "n", P)
                .Poll("m", P, "", 1)
                .Callback(callback, "m", P)
                .Poll("n", P, "", 2)
                .Anomalies()
        );

    [Theory]
    [InlineData(Long, Operation.Revoked, "TwoOwners")]
    [InlineData(0, Operation.Lost, "TwoOwners")]
    [InlineData(0, Operation.Revoked, "")]
    public void Member_that_is_being_assigned_may_appear_to_own_nothing(long has, Operation callback, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members()
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .Wait(has)
                .Poll("m", P, "", 1)
                .Poll("n", P, "", ownsPartition: false)
                .Wait(has)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 2)
                .Poll("m", P, "", 2)
                .Callback(callback, "m", P)
                .Anomalies()
        );

    [Theory]
    [InlineData("", "TwoOwners")]
    [InlineData("org.apache.kafka.common.errors.TimeoutException", "TwoOwners")]
    [InlineData("org.apache.kafka.common.errors.UnknownMemberIdException", "")]
    [InlineData("org.apache.kafka.common.errors.FencedMemberEpochException", "")]
    public void Polling_member_may_learn_that_it_was_removed(string error, string anomalies) =>
        Assert.Equal(
            anomalies,
            Members()
                .Callback(Operation.Assigned, "m", P)
                .Poll("m", P, "", 1)
                .Wait(Long)
                .Poll("m", P, "", 1)
                .Poll("n", P, "", ownsPartition: false)
                .Wait(Long)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 2)
                .Poll("m", P, "", 1, error: error)
                .Callback(Operation.Revoked, "m", P)
                .Anomalies()
        );

    [Fact]
    public void Closing_member_owns_nothing() =>
        Assert.Equal(
            "",
            Members()
                .Callback(Operation.Assigned, "m", P)
                .Callback(Operation.Closing, "m", P)
                .Callback(Operation.Assigned, "n", P)
                .Callback(Operation.Revoked, "m", P)
                .Anomalies()
        );

    private static HistoryBuilder Members(string protocol = "consumer") =>
        new HistoryBuilder().Reader("m", "g", protocol).Reader("n", "g", protocol);
}
