using Barnabas.Histories.Model;

namespace Barnabas.Tests.Histories;

/// <summary>Tests each transaction anomaly with a history that has it and a similar one that does not.</summary>
public sealed class TransactionAnomalyTests
{
    [Theory]
    [InlineData(false, "")]
    [InlineData(true, "AbortedReads")]
    public void Aborted_record_is_visible_only_with_read_uncommitted(bool isCommitted, string anomalies) =>
        Assert.Equal(
            isCommitted ? $"{anomalies} ChangedRecords" : anomalies,
            Sent()
                .Reader("r", committed: isCommitted)
                .Poll("r", "a-0", "0:x")
                .Abort("p", "t1")
                .Final("a-0", "0:x", "")
                .Final("b-0", "0:y", "")
                .Anomalies()
        );

    [Fact]
    public void Aborted_record_never_becomes_readable() =>
        Assert.Equal(
            "AbortedReads TornTransactions",
            Sent().Abort("p", "t1").Final("a-0", "0:x", "0:x").Final("b-0", "0:y", "").Anomalies()
        );

    [Fact]
    public void Transaction_without_a_commit_request_is_aborted() =>
        Assert.Equal("AbortedReads", Sent().Final("a-0", "0:x").Final("b-0", "0:y").Anomalies());

    [Theory]
    [InlineData(Outcome.Failed, "AbortedReads")]
    [InlineData(Outcome.Unknown, "")]
    public void Record_whose_send_failed_is_never_read(Outcome sent, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder()
                .Producer("p")
                .Send("p", "x", "a-0", result: sent)
                .Reader("r", committed: false)
                .Poll("r", "a-0", "0:x")
                .Final("a-0", "0:x")
                .Anomalies()
        );

    [Theory]
    [InlineData(false, true, "DirtyReads")]
    [InlineData(false, false, "")]
    [InlineData(true, true, "")]
    public void Open_transaction_is_invisible_with_read_committed(bool isAfter, bool isCommitted, string anomalies)
    {
        var history = Sent().Reader("r", committed: isCommitted);
        history = isAfter ? history.Commit("p", "t1").Poll("r", "a-0", "0:x") : history.Poll("r", "a-0", "0:x").Commit("p", "t1");
        Assert.Equal(anomalies, history.Final("a-0", "0:x").Final("b-0", "0:y").Anomalies());
    }

    [Theory]
    [InlineData("0:x", "0:y", "")]
    [InlineData("", "", "")]
    [InlineData("0:x", "", "TornTransactions")]
    public void Commit_with_unknown_outcome_applies_to_all_partitions_or_none(string a, string b, string anomalies) =>
        Assert.Equal(anomalies, Sent().Commit("p", "t1", Outcome.Unknown).Final("a-0", "0:x", a).Final("b-0", "0:y", b).Anomalies());

    [Theory]
    [InlineData("0:x", "0:y", "")]
    [InlineData("", "", "LostWrites")]
    [InlineData("", "0:y", "LostWrites TornTransactions")]
    public void Acknowledged_commit_applies_to_all_partitions(string a, string b, string anomalies) =>
        Assert.Equal(anomalies, Sent().Commit("p", "t1").Final("a-0", "0:x", a).Final("b-0", "0:y", b).Anomalies());

    [Theory]
    [InlineData(9, "")]
    [InlineData(4, "HangingTransactions")]
    public void No_transaction_remains_open_at_the_end(long position, string anomalies) =>
        Assert.Equal(
            anomalies,
            new HistoryBuilder().Producer("p").Send("p", "x", "a-0", 0).Final("a-0", "0:x", position: position).Anomalies()
        );

    [Fact]
    public void Records_behind_a_hanging_transaction_are_not_reported_as_lost() =>
        Assert.Equal("HangingTransactions", Sent().Commit("p", "t1").Final("a-0", "0:x").Final("b-0", "0:y", "", position: 0).Anomalies());

    [Theory]
    [InlineData(Outcome.Ok, "LostWrites ZombieWrites")]
    [InlineData(Outcome.Unknown, "")]
    public void Fenced_producer_cannot_commit(Outcome commit, string anomalies) =>
        Assert.Equal(
            anomalies,
            Sent().Producer("p2", "t").Init("p2").Commit("p", "t1", commit).Final("a-0", "0:x", "").Final("b-0", "0:y", "").Anomalies()
        );

    [Fact]
    public void Commit_request_of_a_fenced_producer_ends_in_an_abort() =>
        Assert.Equal(
            "AbortedReads",
            Sent().Producer("p2", "t").Init("p2").Commit("p", "t1", Outcome.Unknown).Final("a-0", "0:x").Final("b-0", "0:y").Anomalies()
        );

    [Theory]
    [InlineData("0:c", 1, "")]
    [InlineData("", 0, "")]
    [InlineData("", 1, "LostWrites")]
    [InlineData("0:c", 0, "TornTransactions")]
    public void Output_record_exists_if_and_only_if_its_input_offset_is_committed(string copies, long committed, string anomalies)
    {
        var history = new HistoryBuilder()
            .Producer("p")
            .Send("p", "x", "a-0", 0)
            .Producer("c", "t", group: "g")
            .Init("c")
            .Send("c", "c", "b-0", 0, "t1", "a-0@0")
            .AddOffset("c", "t1", "g", "a-0", 1)
            .Commit("c", "t1", Outcome.Unknown)
            .Producer("admin");
        history = committed == 0 ? history.CommitOffset("admin", "g", "a-0", 0) : history;
        Assert.Equal(
            anomalies,
            history.Committed("admin", "g", "a-0", committed).Final("a-0", "0:x").Final("b-0", "0:c", copies).Anomalies()
        );
    }

    [Fact]
    public void Input_record_is_processed_exactly_once() =>
        Assert.Equal(
            "Duplicates",
            new HistoryBuilder()
                .Producer("p")
                .Send("p", "x", "a-0", 0)
                .Producer("c", "t", group: "g")
                .Init("c")
                .Send("c", "c", "b-0", 0, "t1", "a-0@0")
                .AddOffset("c", "t1", "g", "a-0", 1)
                .Commit("c", "t1")
                .Send("c", "d", "b-0", 1, "t2", "a-0@0")
                .AddOffset("c", "t2", "g", "a-0", 1)
                .Commit("c", "t2")
                .Committed("c", "g", "a-0", 1)
                .Final("a-0", "0:x")
                .Final("b-0", "0:c 1:d")
                .Anomalies()
        );

    /// <summary>Starts a history with a transaction of two acknowledged records.</summary>
    private static HistoryBuilder Sent() =>
        new HistoryBuilder().Producer("p", "t").Init("p").Send("p", "x", "a-0", 0, "t1").Send("p", "y", "b-0", 0, "t1");
}
