using Barnabas.Histories.Model;

namespace Barnabas.Tests.Histories;

/// <summary>Tests each record anomaly with a history that has it and a similar one that does not.</summary>
public sealed class RecordAnomalyTests
{
    [Theory]
    [InlineData("0:x 1:y", "")]
    [InlineData("1:y", "LostWrites")]
    [InlineData("0:y 1:x", "LostWrites Reordering")]
    public void Acknowledged_record_stays_at_its_offset(string log, string anomalies) =>
        Assert.Equal(anomalies, TwoRecords().Final("a-0", log).Anomalies());

    [Theory]
    [InlineData("0:x 1:y")]
    [InlineData("0:y")]
    public void Unacknowledged_record_may_or_may_not_exist(string log) =>
        Assert.Equal("", new HistoryBuilder().Producer("p").Send("p", "x", "a-0").Send("p", "y", "a-0").Final("a-0", log).Anomalies());

    [Theory]
    [InlineData(true, "Duplicates")]
    [InlineData(false, "")]
    public void Idempotent_producer_writes_no_duplicates(bool isIdempotent, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder().Producer("p", idempotent: isIdempotent).Send("p", "x", "a-0", 0).Final("a-0", "0:x 3:x").Anomalies()
        );

    [Theory]
    [InlineData(true, "Reordering")]
    [InlineData(false, "")]
    public void Idempotent_producer_preserves_order(bool isIdempotent, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder()
                .Producer("p", idempotent: isIdempotent)
                .Send("p", "x", "a-0", 4)
                .Send("p", "y", "a-0")
                .Final("a-0", "3:y 4:x")
                .Anomalies()
        );

    [Theory]
    [InlineData("0:x", "")]
    [InlineData("0:y", "ChangedRecords")]
    [InlineData("", "ChangedRecords")]
    public void Consumed_record_stays_at_its_offset(string log, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder()
                .Producer("p")
                .Send("p", "x", "a-0")
                .Send("p", "y", "a-0")
                .Reader("r")
                .Poll("r", "a-0", "0:x")
                .Final("a-0", log)
                .Anomalies()
        );

    [Theory]
    [InlineData("a-0", "")]
    [InlineData("a-1", "ChangedRecords")]
    public void Record_never_appears_in_a_partition_that_it_was_not_sent_to(string sentTo, string anomalies) =>
        Assert.Equal(anomalies, new HistoryBuilder().Producer("p").Send("p", "x", sentTo).Final("a-0", "0:x").Final("a-1", "").Anomalies());

    [Theory]
    [InlineData("0:x 1:y", "")]
    [InlineData("0:x 1:y 0:x", "NonMonotonicPolls")]
    [InlineData("0:x 0:x 1:y", "NonMonotonicPolls")]
    public void Consumer_never_moves_backward(string poll, string anomalies) =>
        Assert.Equal(anomalies, TwoRecords().Reader("r").Poll("r", "a-0", poll).Final("a-0", "0:x 1:y").Anomalies());

    [Fact]
    public void Consumer_may_move_backward_after_a_seek_or_reassignment() =>
        Assert.Equal(
            "",
            TwoRecords()
                .Reader("r")
                .Poll("r", "a-0", "0:x 1:y")
                .Seek("r", "a-0", 0)
                .Poll("r", "a-0", "0:x")
                .Reader("m", "g")
                .Callback(Operation.Assigned, "m", "a-0")
                .Poll("m", "a-0", "0:x")
                .Callback(Operation.Lost, "m", "a-0")
                .Callback(Operation.Assigned, "m", "a-0")
                .Poll("m", "a-0", "0:x 1:y")
                .Final("a-0", "0:x 1:y")
                .Anomalies()
        );

    [Theory]
    [InlineData("0:x 1:y 2:z", "")]
    [InlineData("0:x 2:z", "SkippedRecords")]
    [InlineData("1:y 2:z", "SkippedRecords")]
    public void Consumer_skips_no_record(string poll, string anomalies) =>
        Assert.Equal(
            anomalies,
            TwoRecords()
                .Send("p", "z", "a-0", 2)
                .Reader("r", committed: false)
                .Seek("r", "a-0", 0)
                .Poll("r", "a-0", poll)
                .Final("a-0", "0:x 1:y 2:z")
                .Anomalies()
        );

    [Theory]
    [InlineData(Outcome.Unknown, "")]
    [InlineData(Outcome.Failed, "SkippedRecords")]
    public void Member_does_not_start_beyond_a_possibly_committed_offset(Outcome commit, string anomalies) =>
        Assert.Equal(
            anomalies,
            TwoRecords()
                .Reader("m", "g")
                .CommitOffset("m", "g", "a-0", 1, commit)
                .Callback(Operation.Assigned, "m", "a-0")
                .Poll("m", "a-0", "1:y")
                .Final("a-0", "0:x 1:y")
                .Anomalies()
        );

    private static HistoryBuilder TwoRecords() => new HistoryBuilder().Producer("p").Send("p", "x", "a-0", 0).Send("p", "y", "a-0", 1);
}
