using Barnabas.Base;
using Barnabas.Cluster.Transactions;

namespace Barnabas.Tests.Cluster.Transactions;

using static InitProducerIdStateTests;

/// <summary>Tests transaction timeouts and the expiry of unused transactional IDs.</summary>
public sealed class TransactionTimeoutTests
{
    private static readonly TransactionConfig Config = new()
    {
        TimeoutCheckIntervalMs = 1000,
        ExpirationCheckIntervalMs = 60_000,
        IdExpirationMs = 600_000,
        MaxRecordsPerDecision = 3,
    };

    private readonly TransactionFixture _fixture = new(Config);

    [Fact]
    public void Timed_out_transaction_is_aborted_and_its_producer_fenced()
    {
        _fixture.Init("a", timeoutMs: 5_000);
        _fixture.Advance(3_000);
        _fixture.Add("a", 1000, 0, 2, 0);
        _fixture.Advance(4_000);
        _fixture.Add("a", 1000, 0, 2, 1);
        Assert.Equal("Ongoing", _fixture.GetState("a"));
        _fixture.Advance(2_000);
        Assert.Equal("CompleteAbort", _fixture.GetState("a"));
        var order = _fixture.Written.Single();
        Assert.Equal((false, 1, 2), (order.IsCommit, (int)order.Epoch, order.Partitions.Count));

        // A late commit is rejected. A late abort succeeds, because it matches the outcome.
        Assert.Equal(ErrorCode.InvalidTxnState, _fixture.End("a", 1000, 0, commit: true).Result.ErrorCode);
        Assert.Equal(ErrorCode.None, _fixture.End("a", 1000, 0, commit: false).Result.ErrorCode);
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Add("a", 1000, 0, 2, 0));
    }

    [Fact]
    public void Early_expiration_removes_the_oldest_quarter_of_a_flood_and_no_other_ids()
    {
        string[] others = ["nightly-report", "orders-1", "orders-2"];
        string[] flood = [.. Enumerable.Range(0, 37).Select(i => $"sink-{i:x8}")];
        foreach (var id in others.Concat(flood))
        {
            _fixture.Init(id);
        }

        _fixture.Advance(90_000);
        _fixture.IsBudgetNearlyUsed = true;
        _fixture.Advance(45_000);
        var kept = _fixture.List(new()).TransactionStates.Select(each => each.TransactionalId);
        Assert.Equal([.. others, .. flood[10..]], kept.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Early_expiration_removes_the_oldest_quarter_if_the_ids_have_no_pattern()
    {
        string[] ids = [.. from first in "ghijklmn" from second in "vwxyz" select $"sink-{first}{second}"];
        Array.ForEach(ids, id => _fixture.Init(id));
        _fixture.Advance(90_000);
        _fixture.IsBudgetNearlyUsed = true;
        _fixture.Advance(45_000);
        Assert.Equal(ids[10..], _fixture.List(new()).TransactionStates.Select(each => each.TransactionalId).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Early_expiration_does_not_blame_a_small_application_for_a_flood_without_a_pattern()
    {
        string[] flood = [.. from first in "ghijklmnopqrstuv" from second in "qrstuvwxyz" select $"flood-{first}{second}"];
        string[] others = [.. Enumerable.Range(10, 40).Select(i => $"orders-{i}")];
        Array.ForEach([.. flood, .. others], id => _fixture.Init(id));
        _fixture.Advance(90_000);
        _fixture.IsBudgetNearlyUsed = true;
        _fixture.Advance(45_000);
        var kept = _fixture.List(new()).TransactionStates.Select(each => each.TransactionalId);
        Assert.Equal([.. flood[50..], .. others], kept.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Each_transaction_gets_the_full_timeout()
    {
        _fixture.Init("a", timeoutMs: 5_000);
        short epoch = 0;
        for (var i = 0; i < 5; i++)
        {
            Assert.Equal(ErrorCode.None, _fixture.Add("a", 1000, epoch, 2, 0));
            _fixture.Advance(4_000);
            epoch = _fixture.End("a", 1000, epoch, commit: true).Result.ProducerEpoch;
        }

        Assert.Equal(5, epoch);
    }

    [Fact]
    public void New_coordinator_applies_the_remaining_timeout()
    {
        _fixture.Init("a", timeoutMs: 60_000);
        _fixture.Add("a", 1000, 0, 2, 0);
        _fixture.Advance(50_000);
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        _fixture.Advance(8_000);
        Assert.Equal("Ongoing", _fixture.GetState("a"));
        _fixture.Advance(4_000);
        Assert.Equal("CompleteAbort", _fixture.GetState("a"));
    }

    [Fact]
    public void Wall_clock_jump_times_out_no_transaction()
    {
        _fixture.Init("a", timeoutMs: 60_000);
        _fixture.Add("a", 1000, 0, 2, 0);
        _fixture.WallMs += 3_600_000;
        _fixture.Advance(30_000);
        Assert.Equal("Ongoing", _fixture.GetState("a"));
        _fixture.Advance(31_000);
        Assert.Equal("CompleteAbort", _fixture.GetState("a"));
    }

    [Fact]
    public void Unused_ids_expire_with_tombstones_in_bounded_batches()
    {
        for (var i = 0; i < 10; i++)
        {
            _fixture.Init($"id-{i}");
        }

        _fixture.Init("busy", timeoutMs: 900_000);
        _fixture.Add("busy", 1010, 0, 2, 0);
        _fixture.Advance(300_000);
        _fixture.Init("id-7");
        _fixture.Advance(400_000);
        Assert.Equal(["busy", "id-7"], _fixture.List(new()).TransactionStates.Select(state => state.TransactionalId));
        Assert.Equal((9, 3), (_fixture.Log.Records.Count(record => record.Value is null), _fixture.Log.MaxAppendCount));
        _fixture.Advance(300_000);
        Assert.Equal(["busy"], _fixture.List(new()).TransactionStates.Select(state => state.TransactionalId));

        // A new coordinator does not know the expired IDs either, so a reused ID gets a new producer ID.
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        Assert.Equal(ErrorCode.TransactionalIdNotFound, _fixture.Describe("id-1").ErrorCode);
        Assert.Equal(1011, _fixture.Init("id-1").Result.ProducerId);
    }

    [Fact]
    public void Id_with_a_completed_transaction_expires()
    {
        _fixture.Init("a", timeoutMs: 5_000);
        _fixture.Add("a", 1000, 0, 2, 0);
        _fixture.End("a", 1000, 0, commit: true);
        _fixture.Advance(700_000);
        Assert.Equal(ErrorCode.TransactionalIdNotFound, _fixture.Describe("a").ErrorCode);
        _fixture.Advance(10_000);
    }

    [Fact]
    public void New_coordinator_drops_state_that_is_not_in_its_log()
    {
        _fixture.Init("a");
        _fixture.Init("b");
        _fixture.Add("b", 1001, 0, 2, 0);
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Records.Clear();
        _fixture.Log.HighWatermark = 0;
        _fixture.Load();
        Assert.Equal(ErrorCode.TransactionalIdNotFound, _fixture.Describe("a").ErrorCode);
        _fixture.Advance(800_000);
        Assert.Empty(_fixture.Log.Records);
    }

    [Fact]
    public void Wall_clock_set_back_does_not_extend_the_timeout()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0) with { StartMs = _fixture.WallMs + 3_600_000 });
        _fixture.Advance(59_000);
        Assert.Equal("Ongoing", _fixture.GetState("a"));
        _fixture.Advance(3_000);
        Assert.Equal("CompleteAbort", _fixture.GetState("a"));
    }

    [Fact]
    public void Timeout_does_not_bump_the_maximum_epoch()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, short.MaxValue, 0));
        _fixture.Advance(62_000);
        Assert.Equal(short.MaxValue, _fixture.Written.Single().Epoch);
    }

    [Fact]
    public void Wall_clock_jump_expires_no_id()
    {
        _fixture.Init("a");
        _fixture.WallMs += 86_400_000;
        _fixture.Advance(120_000);
        Assert.Equal("Empty", _fixture.GetState("a"));
    }

    [Fact]
    public void Id_with_a_prepared_transaction_does_not_expire()
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord("a", Value(TransactionState.PrepareCommit, 4, 0));
        _fixture.Advance(2_000_000);
        Assert.Equal("PrepareCommit", _fixture.GetState("a"));
    }
}
