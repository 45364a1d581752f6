using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Tests.Consuming.Offsets;

public sealed class CommitLedgerTests
{
    private static readonly TopicPartition At = new("t", 0);

    [Fact]
    public void Unconfirmed_offsets_are_committed_again()
    {
        var ledger = new CommitLedger();
        var run = new PartitionRun(At, 5, 0);
        ledger.Begin(run, 5);
        Assert.Empty(ledger.Open());
        run.Done(9, 2);
        Assert.Equal([new DoneOffset(run, 9, 2)], ledger.Open());
        var sent = ledger.Open()[0]; // This commit stays unconfirmed for now.
        run.Done(12, 2);
        Assert.Equal(12, ledger.Open()[0].Offset);
        ledger.Confirm(sent);
        Assert.Equal(12, ledger.Open()[0].Offset);
        ledger.Confirm(ledger.Open()[0]);
        Assert.Empty(ledger.Open());
    }

    [Fact]
    public void Offsets_of_an_earlier_assignment_are_ignored()
    {
        var ledger = new CommitLedger();
        var old = new PartitionRun(At, 0, -1);
        ledger.Begin(old, -1);
        old.Done(50, 1);
        var sent = ledger.Open()[0];
        old.State = RunState.Void;
        Assert.Empty(ledger.Open());

        // The partition is assigned again, after its other owner committed offset 20.
        var run = new PartitionRun(At, 20, 1);
        ledger.Begin(run, 20);
        old.Done(60, 1);
        ledger.Confirm(sent);
        Assert.Empty(ledger.Open());
        run.Done(21, 1);
        Assert.Equal(21, ledger.Open()[0].Offset);
    }

    [Fact]
    public void Backward_seek_is_committed()
    {
        var ledger = new CommitLedger();
        ledger.Begin(new PartitionRun(At, 3, -1), 70);
        Assert.Equal(3, ledger.Open()[0].Offset);
    }
}
