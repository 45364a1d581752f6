using Barnabas.Histories.Model;

namespace Barnabas.Tests.Histories;

/// <summary>Tests the same-epoch check for members whose heartbeats are recorded.</summary>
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
