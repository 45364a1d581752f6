using Barnabas.Histories.Model;

namespace Barnabas.Tests.Histories;

/// <summary>Tests the ownership checks for members whose heartbeats are recorded.</summary>
public sealed class HeartbeatAnomalyTests
{
    private const string P = "a-0";

    [Theory]
    [InlineData("", "", "")] // The member repeated a failed heartbeat before its callback had returned.
    [InlineData("", P, "TwoOwners")] // The coordinator assigned the partition to both members.
    [InlineData("", null, "TwoOwners")]
    [InlineData(P, "", "TwoOwners")] // The coordinator did not wait for the revocation.
    [InlineData(null, "", "TwoOwners")]
    public void Poll_may_pair_a_new_epoch_only_with_a_released_partition(string? reported, string? assignment, string anomalies) =>
        Assert.Equal(
            anomalies,
            AssignToFirst()
                .Callback(Operation.Assigned, "m", P)
                .Heartbeat("m", reported, 3, assignment)
                .Heartbeat("n", "", 3, P)
                .Poll("m", P, "", 3)
                .Heartbeat("m", P, 3, null)
                .Callback(Operation.Revoked, "m", P)
                .Callback(Operation.Assigned, "n", P)
                .Poll("n", P, "", 3)
                .Anomalies()
        );

    [Theory]
    [InlineData(2, "TwoOwners")]
    [InlineData(3, "")]
    public void Assignment_counts_without_a_callback(int epoch, string anomalies) =>
        Assert.Equal(anomalies, AssignToFirst().Heartbeat("m", null, -1, null).Heartbeat("n", "", epoch, P).Anomalies());

    [Theory]
    [InlineData(null, "TwoOwners")]
    [InlineData("", "")]
    public void Member_owns_a_partition_in_skipped_epochs_unless_it_rejoined(string? reported, string anomalies) =>
        Assert.Equal(anomalies, AssignToFirst().Heartbeat("n", "", 4, P).Heartbeat("m", reported, 6, P).Anomalies());

    [Theory]
    [InlineData(1, 0, 110, "")]
    [InlineData(1, 0, 90, "TwoOwners")] // The session had not ended.
    [InlineData(2, 0, 110, "TwoOwners")] // The coordinator ignored a heartbeat.
    [InlineData(1, 60, 110, "TwoOwners")] // The coordinator responded late.
    [InlineData(1, 0, 110, "TwoOwners", 60)] // The coordinator asked for too long an interval.
    [InlineData(0, 0, 110, "TwoOwners")] // The history does not show what the member sent.
    public void Polling_member_may_be_removed_only_after_a_session_without_heartbeats(
        int sent,
        int responseMs,
        int waitMs,
        string anomalies,
        int intervalMs = 10
    )
    {
        var history = AssignToFirst().Callback(Operation.Assigned, "m", P);
        history = (sent > 0 ? history.HeartbeatSent("m") : history).Heartbeat("m", P, 2, null, intervalMs).Prolong(responseMs * 1000);
        history = sent > 1 ? history.HeartbeatSent("m") : history;
        for (var i = 0; i < waitMs; i++)
        {
            history.Poll("m", P, "", 2).Poll("n", P, "", ownsPartition: false).Wait(1000);
        }

        history.Heartbeat("n", "", 3, P).Callback(Operation.Assigned, "n", P).Poll("n", P, "", 3).Callback(Operation.Revoked, "m", P);
        Assert.Equal(anomalies, history.Anomalies());
    }

    [Fact]
    public void Anomaly_lists_the_entries_of_both_members_without_repetitions()
    {
        var history = AssignToFirst().Poll("m", P, "", 2).Poll("m", P, "", 2).Poll("m", P, "", 2).Heartbeat("n", null, 2, P);
        Assert.Equal(
            [
                "20..29 m Heartbeat reported [], received epoch 2 [a-0]",
                "30..39 m Poll epoch 2 [a-0]",
                "50..59 m Poll epoch 2 [a-0]",
                "60..69 n Heartbeat reported (unchanged), received epoch 2 [a-0]",
            ],
            $"{Assert.Single(history.Check())}".Split('\n', StringSplitOptions.TrimEntries)[1..]
        );
    }

    private static HistoryBuilder AssignToFirst() => new HistoryBuilder().Reader("m", "g").Reader("n", "g").Heartbeat("m", "", 2, P);
}
