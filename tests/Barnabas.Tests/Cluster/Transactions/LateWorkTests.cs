using Barnabas.Base;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.InternalOperations;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;

namespace Barnabas.Tests.Cluster.Transactions;

using static InitProducerIdStateTests;

/// <summary>Tests stale work: internal operations that run too late, and work in progress when a coordinator is unloaded.</summary>
public sealed class LateWorkTests
{
    private static readonly TransactionConfig Config = new()
    {
        TimeoutCheckIntervalMs = 1000,
        ExpirationCheckIntervalMs = 60_000,
        IdExpirationMs = 600_000,
    };

    private readonly TransactionFixture _fixture = new(Config) { AutoMarkers = false };

    [Fact]
    public void Timeout_abort_ignores_an_unexpired_or_decided_transaction()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        _fixture.Submit(new AbortTimedOutOperation(_fixture.Coordinator, "a"));
        Assert.Equal(("Ongoing", 0), (_fixture.GetState("a"), _fixture.MarkerRequests.Count));
        _fixture.End("a", 5, 4, commit: true);
        _fixture.Advance(61_000);
        _fixture.Submit(new AbortTimedOutOperation(_fixture.Coordinator, "a"));
        Assert.Equal(("PrepareCommit", 1), (_fixture.GetState("a"), _fixture.MarkerRequests.Count));
    }

    [Fact]
    public void Completion_applies_only_to_its_own_decision()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        var before = Value(TransactionState.PrepareCommit, 3, 0);
        _fixture.Submit(
            new CompleteTransactionOperation(_fixture.Coordinator, "a", before, new MarkerRound(_fixture.Coordinator, "a", before))
        );
        Assert.Equal("Ongoing", _fixture.GetState("a"));
    }

    [Fact]
    public void Abort_lost_with_the_leadership_writes_no_marker()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        _fixture.AutoCommit = false;
        _fixture.Advance(62_000);
        Assert.Equal(TransactionState.PrepareAbort, _fixture.Log.Records[^1].Value!.State);
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        Assert.Empty(_fixture.MarkerRequests);
    }

    [Fact]
    public void Loaded_but_uncommitted_decision_writes_no_marker_after_unloading()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Append([new("a", Value(TransactionState.PrepareCommit, 4, 0))], 1);
        _fixture.AutoCommit = false;
        _fixture.Load();
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        Assert.Empty(_fixture.MarkerRequests);
    }

    [Fact]
    public void Unloading_cancels_all_timers()
    {
        _fixture.LoadRecord("a", Value(TransactionState.PrepareCommit, 4, 0));
        _fixture.Add(new AddPartitions("a", 5, 4, [At(1)]) { ClientVersion = 2, WaitMs = 100 });
        _fixture.CompleteMarkers((At(0), ErrorCode.RequestTimedOut));
        UnloadAndAssertIdle();
    }

    [Fact]
    public void Uncommitted_completion_is_left_to_the_next_coordinator()
    {
        _fixture.LoadRecord("a", Value(TransactionState.PrepareCommit, 4, 0));
        _fixture.AutoCommit = false;
        _fixture.CompleteMarkers();
        Assert.Equal(TransactionState.CompleteCommit, _fixture.Log.Records[^1].Value!.State);
        UnloadAndAssertIdle();
    }

    [Fact]
    public void Uncommitted_expiry_is_left_to_the_next_coordinator()
    {
        _fixture.Init("a");
        _fixture.AutoCommit = false;
        _fixture.Advance(700_000);
        Assert.Null(_fixture.Log.Records[^1].Value);
        UnloadAndAssertIdle();
    }

    [Fact]
    public void Unloaded_coordinator_does_not_report_fenced_markers()
    {
        _fixture.LoadRecord("a", Value(TransactionState.PrepareCommit, 4, 0));
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        _fixture.CompleteMarkers((At(0), ErrorCode.TransactionCoordinatorFenced));
        Assert.Empty(_fixture.Reports);
    }

    private void UnloadAndAssertIdle()
    {
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        Assert.Equal(0, _fixture.Loop.Timers.Count);
        _fixture.Advance(1_000);
        Assert.Empty(_fixture.MarkerRequests);
    }

    private static TopicPartition At(int partition) => new("t", partition);
}
