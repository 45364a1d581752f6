using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Log;

namespace Barnabas.Tests.Cluster.Transactions;

using static InitProducerIdStateTests;

/// <summary>Tests the writing of transaction markers, including failures and coordinator changes.</summary>
public sealed class MarkerTests
{
    private readonly TransactionFixture _fixture = new() { AutoMarkers = false };

    [Fact]
    public void Only_failed_markers_are_retried()
    {
        Decide(0, 1, 2);
        _fixture.CompleteMarkers((At(1), ErrorCode.NotLeaderOrFollower), (At(2), ErrorCode.RequestTimedOut));
        Assert.Empty(_fixture.MarkerRequests);
        Assert.Equal("PrepareCommit", _fixture.GetState("a"));
        _fixture.Advance(100);
        Assert.Equal(TransactionFixture.At(1, 2), _fixture.CompleteMarkers((At(2), ErrorCode.NotLeaderOrFollower)).Partitions);
        _fixture.Advance(100);
        Assert.Equal(TransactionFixture.At(2), _fixture.CompleteMarkers().Partitions);
        Assert.Equal("CompleteCommit", _fixture.GetState("a"));
        Assert.Empty(_fixture.Reports);
    }

    [Fact]
    public void New_coordinator_writes_no_marker_until_its_own_decision_is_committed()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.AutoCommit = false;
        _fixture.Log.Append([new TransactionRecord("a", Value(TransactionState.Ongoing, 4, 0))], _fixture.WallMs);
        _fixture.Load();
        var response = _fixture.End("a", 5, 4, commit: true);
        _fixture.Log.HighWatermark = 1;
        _fixture.Run(_fixture.Host.Release);
        Assert.Empty(_fixture.MarkerRequests);
        Assert.False(response.HasValue);
        _fixture.Commit();
        Assert.True(Assert.Single(_fixture.MarkerRequests).Order.IsCommit);
    }

    [Fact]
    public void Partition_with_a_newer_producer_epoch_is_skipped_and_reported()
    {
        Decide(0);
        _fixture.CompleteMarkers((At(0), ErrorCode.InvalidProducerEpoch));
        Assert.Equal("CompleteCommit", _fixture.GetState("a"));
        Assert.Contains("t-0", Assert.Single(_fixture.Reports));
    }

    [Fact]
    public void Fenced_marker_is_retried_and_reported_once()
    {
        Decide(0);
        _fixture.CompleteMarkers((At(0), ErrorCode.TransactionCoordinatorFenced));
        _fixture.Advance(100);
        _fixture.CompleteMarkers((At(0), ErrorCode.TransactionCoordinatorFenced));
        Assert.Single(_fixture.Reports);
        Assert.Equal("PrepareCommit", _fixture.GetState("a"));
    }

    [Fact]
    public void Failed_completion_record_is_retried_without_new_markers()
    {
        Decide(0);
        _fixture.Log.Fails = new StateLogAppend(ErrorCode.NotEnoughReplicas, -1);
        _fixture.CompleteMarkers();
        Assert.Equal("PrepareCommit", _fixture.GetState("a"));
        _fixture.Advance(100);
        Assert.Empty(_fixture.MarkerRequests);
        _fixture.Log.Fails = null;
        _fixture.Advance(100);
        Assert.Equal("CompleteCommit", _fixture.GetState("a"));
    }

    [Theory]
    [InlineData(TransactionState.PrepareCommit, "CompleteCommit")]
    [InlineData(TransactionState.PrepareAbort, "CompleteAbort")]
    public void New_coordinator_completes_a_prepared_transaction(TransactionState state, string after)
    {
        _fixture.LoadRecord("a", Value(state, 4, 0, 1));
        var order = _fixture.CompleteMarkers();
        Assert.Equal((state == TransactionState.PrepareCommit, 4), (order.IsCommit, (int)order.Epoch));
        Assert.Equal(TransactionFixture.At(0, 1), order.Partitions);
        Assert.Equal(after, _fixture.GetState("a"));
    }

    [Fact]
    public void New_coordinator_writes_no_marker_until_the_loaded_log_is_committed()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Append([new("a", Value(TransactionState.PrepareCommit, 4, 0))], 1);
        _fixture.AutoCommit = false;
        _fixture.Load();
        Assert.Empty(_fixture.MarkerRequests);
        _fixture.Commit();
        Assert.Single(_fixture.MarkerRequests);
    }

    [Fact]
    public void Unloaded_coordinator_writes_nothing()
    {
        Decide(0, 1);
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        var records = _fixture.Log.Records.Count;
        _fixture.CompleteMarkers((At(1), ErrorCode.NotLeaderOrFollower));
        _fixture.Advance(1000);
        Assert.Empty(_fixture.MarkerRequests);
        Assert.Equal(records, _fixture.Log.Records.Count);

        // The next coordinator writes all markers again.
        _fixture.Load();
        Assert.Equal(TransactionFixture.At(0, 1), _fixture.CompleteMarkers().Partitions);
        Assert.Equal("CompleteCommit", _fixture.GetState("a"));
    }

    [Fact]
    public void Marker_response_for_the_previous_coordinator_is_ignored()
    {
        Decide(0);
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        _fixture.Load();
        Assert.Equal(2, _fixture.MarkerRequests.Count);
        _fixture.CompleteMarkers();
        Assert.Equal("PrepareCommit", _fixture.GetState("a"));
        _fixture.CompleteMarkers();
        Assert.Equal("CompleteCommit", _fixture.GetState("a"));
    }

    [Fact]
    public void Transaction_without_partitions_completes_immediately()
    {
        _fixture.Init("a");
        Assert.Equal(1, _fixture.End("a", 1000, 0, commit: false).Result.ProducerEpoch);
        Assert.Empty(_fixture.MarkerRequests);
        Assert.Equal("CompleteAbort", _fixture.GetState("a"));
    }

    private void Decide(params int[] partitions)
    {
        _fixture.Init("a");
        Assert.Equal(ErrorCode.None, _fixture.Add("a", 1000, 0, 2, partitions));
        Assert.Equal(ErrorCode.None, _fixture.End("a", 1000, 0, commit: true).Result.ErrorCode);
    }

    private static TopicPartition At(int partition) => new("t", partition);
}
