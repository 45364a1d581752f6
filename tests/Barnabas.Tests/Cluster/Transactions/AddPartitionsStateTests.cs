using Barnabas.Base;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;

namespace Barnabas.Tests.Cluster.Transactions;

using static InitProducerIdStateTests;

/// <summary>Tests AddPartitionsToTxn from producers and from brokers.</summary>
public sealed class AddPartitionsStateTests
{
    private readonly TransactionFixture _fixture = new();

    [Theory]
    [InlineData(TransactionState.Empty, ErrorCode.None)]
    [InlineData(TransactionState.Ongoing, ErrorCode.None)]
    [InlineData(TransactionState.PrepareCommit, ErrorCode.ConcurrentTransactions)]
    [InlineData(TransactionState.PrepareAbort, ErrorCode.ConcurrentTransactions)]
    [InlineData(TransactionState.CompleteCommit, ErrorCode.None)]
    [InlineData(TransactionState.CompleteAbort, ErrorCode.None)]
    public void Partitions_are_added_in_every_state_except_while_markers_are_written(TransactionState state, ErrorCode expected)
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord("a", Value(state, 4, state == TransactionState.Ongoing || state.IsPreparing() ? [9] : []));
        _fixture.Advance(5);
        Assert.Equal(expected, _fixture.Add("a", 5, 4, 2, 1));
        if (expected == ErrorCode.None)
        {
            var described = _fixture.Describe("a");
            Assert.Equal("Ongoing", described.TransactionState);
            Assert.Equal(state == TransactionState.Ongoing ? [1, 9] : [1], described.Topics.Single().Partitions);
            Assert.Equal(state == TransactionState.Ongoing ? 1_000_000_000 : _fixture.WallMs, described.TransactionStartTimeMs);
        }
    }

    [Fact]
    public void Wrong_producer_id_or_epoch_is_rejected()
    {
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, _fixture.Add("a", 5, 4, 2, 0));
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, _fixture.Add("a", 6, 4, 2, 0));
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Add("a", 5, 3, 2, 0));
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Add("a", 5, 5, 2, 0));
        Assert.Equal(
            ErrorCode.InvalidRequest,
            new AddPartitionsOperation(new AddPartitions("", 5, 4, []), _ => { }).Precheck(new TransactionConfig())
        );
    }

    [Fact]
    public void Partitions_already_in_the_transaction_write_no_record()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0, 1));
        var records = _fixture.Log.Records.Count;
        Assert.Equal(ErrorCode.None, _fixture.Add("a", 5, 4, 2, 0, 1));
        Assert.Equal(records, _fixture.Log.Records.Count);
        Assert.Equal(ErrorCode.None, _fixture.Add("a", 5, 4, 2, 0, 2));
        Assert.Equal(records + 1, _fixture.Log.Records.Count);
    }

    [Fact]
    public void Verification_changes_nothing_and_reports_missing_partitions()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        var result = Verify(5, 4, 0, 1);
        Assert.Equal((ErrorCode.None, ErrorCode.TransactionAbortable), (result.GetError(At(0)), result.GetError(At(1))));
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, Verify(6, 4, 0).GetError(At(0)));
        Assert.Equal(ErrorCode.ProducerFenced, Verify(5, 3, 0).GetError(At(0)));
        Assert.Single(_fixture.Log.Records);

        _fixture.AutoMarkers = false;
        _fixture.End("a", 5, 4, commit: false);
        Assert.Equal(ErrorCode.ProducerFenced, Verify(5, 4, 0).GetError(At(0)));
        Assert.Equal(ErrorCode.ConcurrentTransactions, Verify(5, 5, 0).GetError(At(0)));
    }

    [Fact]
    public void Broker_request_waits_for_the_markers_and_joins_the_next_transaction()
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        _fixture.End("a", 5, 4, commit: true);
        var pending = _fixture.Add(new AddPartitions("a", 5, 5, [At(3)]) { ClientVersion = 2, WaitMs = 100 });
        _fixture.Advance(50);
        Assert.False(pending.HasValue);
        _fixture.CompleteMarkers();
        Assert.Equal(ErrorCode.None, pending.Result.Error);
        Assert.Equal([3], _fixture.Describe("a").Topics.Single().Partitions);
    }

    [Fact]
    public void Broker_request_stops_waiting_at_its_timeout()
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        _fixture.End("a", 5, 4, commit: true);
        var pending = _fixture.Add(new AddPartitions("a", 5, 5, [At(3)]) { ClientVersion = 2, WaitMs = 100 });
        _fixture.Advance(101);
        Assert.Equal(ErrorCode.ConcurrentTransactions, pending.Result.Error);
        Assert.Empty(_fixture.Coordinator.Find("a")!.Waiting);
        _fixture.CompleteMarkers();
        Assert.Equal("CompleteCommit", _fixture.GetState("a"));
    }

    [Fact]
    public void Broker_request_does_not_time_out_after_it_was_applied()
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        _fixture.End("a", 5, 4, commit: true);
        var pending = _fixture.Add(new AddPartitions("a", 5, 5, [At(3)]) { ClientVersion = 2, WaitMs = 100 });
        _fixture.AutoCommit = false;
        _fixture.CompleteMarkers();
        _fixture.Advance(200);
        Assert.False(pending.HasValue);
        _fixture.Commit();
        Assert.Equal(ErrorCode.None, pending.Result.Error);
    }

    [Fact]
    public void Broker_request_waits_only_once()
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord("a", Value(TransactionState.PrepareCommit, 5, 0));
        var errors = new List<ErrorCode>();
        var pending = new AddPartitionsOperation(new AddPartitions("a", 5, 5, [At(3)]) { ClientVersion = 2, WaitMs = 100 }, added =>
            errors.Add(added.Error)
        );
        _fixture.Submit(pending);
        Assert.Empty(errors);

        // The request is resumed, but the transaction is already being completed again.
        _fixture.Submit(pending);
        Assert.Equal([ErrorCode.ConcurrentTransactions], errors);
    }

    [Fact]
    public void Completed_request_has_no_further_effect()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        var late = new AddPartitionsOperation(new AddPartitions("a", 5, 4, [At(1)]) { ClientVersion = 2 }, _ => { });
        _fixture.Run(() =>
        {
            _fixture.Coordinator.SubmitLater(late);
            late.Finish(ErrorCode.RequestTimedOut);
        });
        Assert.Single(_fixture.Log.Records);
    }

    [Fact]
    public void Empty_partition_list_starts_a_transaction()
    {
        _fixture.Init("a");
        Assert.Equal(ErrorCode.None, _fixture.Add("a", 1000, 0));
        Assert.Equal("Ongoing", _fixture.GetState("a"));
    }

    [Fact]
    public void Waiting_broker_request_fails_when_the_coordinator_unloads()
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        _fixture.End("a", 5, 4, commit: true);
        var pending = _fixture.Add(new AddPartitions("a", 5, 5, [At(3)]) { ClientVersion = 2, WaitMs = 100 });
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        Assert.Equal(ErrorCode.NotCoordinator, pending.Result.Error);
        _fixture.Advance(200);
    }

    [Fact]
    public void Ten_thousand_partitions_are_kept_sorted_and_unique()
    {
        _fixture.Init("a");
        for (var i = 0; i < 10; i++)
        {
            Assert.Equal(ErrorCode.None, _fixture.Add("a", 1000, 0, 2, [.. Enumerable.Range(0, 1000).Select(p => (p * 10) + i)]));
        }

        Assert.Equal(Enumerable.Range(0, 10_000), _fixture.Describe("a").Topics.Single().Partitions);
    }

    private AddedPartitions Verify(long producerId, short epoch, params int[] partitions) =>
        _fixture.Add(new AddPartitions("a", producerId, epoch, TransactionFixture.At(partitions)) { VerifyOnly = true }).Result;

    private static TopicPartition At(int partition) => new("t", partition);
}
