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
        Assert.Empty(ledger.GetUncommitted());
        run.MarkProcessed(9, 2);
        Assert.Equal([new ProcessedOffset(run, 9, 2)], ledger.GetUncommitted());
        var sent = ledger.GetUncommitted()[0]; // This commit stays unconfirmed for now.
        run.MarkProcessed(12, 2);
        Assert.Equal(12, ledger.GetUncommitted()[0].Offset);
        ledger.Confirm(sent);
        Assert.Equal(12, ledger.GetUncommitted()[0].Offset);
        ledger.Confirm(ledger.GetUncommitted()[0]);
        Assert.Empty(ledger.GetUncommitted());
    }

    [Fact]
    public void Offsets_of_an_earlier_assignment_are_ignored()
    {
        var ledger = new CommitLedger();
        var old = new PartitionRun(At, 0, -1);
        ledger.Begin(old, -1);
        old.MarkProcessed(50, 1);
        var sent = ledger.GetUncommitted()[0];
        old.State = RunState.Invalid;
        Assert.Empty(ledger.GetUncommitted());

        // The partition is assigned again, after its other owner committed offset 20.
        var run = new PartitionRun(At, 20, 1);
        ledger.Begin(run, 20);
        old.MarkProcessed(60, 1);
        ledger.Confirm(sent);
        Assert.Empty(ledger.GetUncommitted());
        run.MarkProcessed(21, 1);
        Assert.Equal(21, ledger.GetUncommitted()[0].Offset);
    }

    [Fact]
    public void Backward_seek_is_committed()
    {
        var ledger = new CommitLedger();
        ledger.Begin(new PartitionRun(At, 3, -1), 70);
        Assert.Equal(3, ledger.GetUncommitted()[0].Offset);
    }
}
