using Barnabas.Base;
using Barnabas.Cluster.Transactions;

namespace Barnabas.Tests.Cluster.Transactions;

using static InitProducerIdStateTests;

/// <summary>Tests EndTxn in every state, with and without the per-transaction epoch bump of transaction version 2.</summary>
public sealed class EndTxnStateTests
{
    private const ErrorCode Ok = ErrorCode.None,
        Invalid = ErrorCode.InvalidTxnState,
        Fenced = ErrorCode.ProducerFenced;
    private const ErrorCode Busy = ErrorCode.ConcurrentTransactions,
        Mapping = ErrorCode.InvalidProducerIdMapping;

    private readonly TransactionFixture _fixture = new();

    /// <summary>
    /// The columns are: state, request epoch (the stored epoch is 4), commit, expected error, and the state before markers are written.
    /// </summary>
    public static TheoryData<TransactionState, short, bool, ErrorCode, TransactionState> WithEpochs =>
        new()
        {
            { TransactionState.Empty, 4, true, Invalid, TransactionState.Empty },
            { TransactionState.Empty, 4, false, Ok, TransactionState.PrepareAbort },
            { TransactionState.Empty, 3, true, Fenced, TransactionState.Empty },
            { TransactionState.Empty, 3, false, Fenced, TransactionState.Empty },
            { TransactionState.Ongoing, 4, true, Ok, TransactionState.PrepareCommit },
            { TransactionState.Ongoing, 4, false, Ok, TransactionState.PrepareAbort },
            { TransactionState.Ongoing, 3, true, Fenced, TransactionState.Ongoing },
            { TransactionState.Ongoing, 5, true, Fenced, TransactionState.Ongoing },
            { TransactionState.PrepareCommit, 3, true, Busy, TransactionState.PrepareCommit },
            { TransactionState.PrepareCommit, 4, false, Busy, TransactionState.PrepareCommit },
            { TransactionState.PrepareAbort, 3, false, Busy, TransactionState.PrepareAbort },
            { TransactionState.PrepareAbort, 4, true, Busy, TransactionState.PrepareAbort },
            { TransactionState.CompleteCommit, 3, true, Ok, TransactionState.CompleteCommit },
            { TransactionState.CompleteCommit, 3, false, Invalid, TransactionState.CompleteCommit },
            { TransactionState.CompleteCommit, 4, true, Invalid, TransactionState.CompleteCommit },
            { TransactionState.CompleteCommit, 4, false, Ok, TransactionState.PrepareAbort },
            { TransactionState.CompleteCommit, 2, true, Fenced, TransactionState.CompleteCommit },
            { TransactionState.CompleteCommit, TransactionValue.MaxIssuedEpoch, true, Fenced, TransactionState.CompleteCommit },
            { TransactionState.CompleteAbort, 3, false, Ok, TransactionState.CompleteAbort },
            { TransactionState.CompleteAbort, 3, true, Invalid, TransactionState.CompleteAbort },
            { TransactionState.CompleteAbort, 4, true, Invalid, TransactionState.CompleteAbort },
            { TransactionState.CompleteAbort, 4, false, Ok, TransactionState.PrepareAbort },
            { TransactionState.CompleteAbort, 5, false, Fenced, TransactionState.CompleteAbort },
        };

    public static TheoryData<TransactionState, short, bool, ErrorCode, TransactionState> WithoutEpochs =>
        new()
        {
            { TransactionState.Empty, 4, true, Invalid, TransactionState.Empty },
            { TransactionState.Empty, 4, false, Invalid, TransactionState.Empty },
            { TransactionState.Ongoing, 4, true, Ok, TransactionState.PrepareCommit },
            { TransactionState.Ongoing, 4, false, Ok, TransactionState.PrepareAbort },
            { TransactionState.Ongoing, 3, true, Fenced, TransactionState.Ongoing },
            { TransactionState.Ongoing, 5, true, Fenced, TransactionState.Ongoing },
            { TransactionState.PrepareCommit, 4, true, Busy, TransactionState.PrepareCommit },
            { TransactionState.PrepareCommit, 3, true, Fenced, TransactionState.PrepareCommit },
            { TransactionState.PrepareAbort, 4, false, Busy, TransactionState.PrepareAbort },
            { TransactionState.CompleteCommit, 4, true, Ok, TransactionState.CompleteCommit },
            { TransactionState.CompleteCommit, 4, false, Invalid, TransactionState.CompleteCommit },
            { TransactionState.CompleteCommit, 3, true, Fenced, TransactionState.CompleteCommit },
            { TransactionState.CompleteAbort, 4, false, Ok, TransactionState.CompleteAbort },
            { TransactionState.CompleteAbort, 4, true, Invalid, TransactionState.CompleteAbort },
        };

    [Theory]
    [MemberData(nameof(WithEpochs))]
    public void EndTxn_with_epoch_bump_follows_the_state_table(
        TransactionState state,
        short epoch,
        bool commit,
        ErrorCode expected,
        TransactionState after
    ) => AssertEndTxn(state, epoch, commit, bumpsEpoch: true, expected, after);

    [Theory]
    [MemberData(nameof(WithoutEpochs))]
    public void EndTxn_without_epoch_bump_follows_the_state_table(
        TransactionState state,
        short epoch,
        bool commit,
        ErrorCode expected,
        TransactionState after
    ) => AssertEndTxn(state, epoch, commit, bumpsEpoch: false, expected, after);

    /// <summary>The previous epoch does not belong to the completed transaction in this case, so its producer was fenced.</summary>
    [Theory]
    [InlineData(TransactionState.CompleteCommit, true)]
    [InlineData(TransactionState.CompleteAbort, false)]
    public void Previous_epoch_is_fenced_if_the_last_transaction_did_not_bump_it(TransactionState state, bool commit)
    {
        _fixture.LoadRecord("a", Value(state, 4) with { ClientVersion = 0 });
        Assert.Equal(Fenced, _fixture.End("a", 5, 3, commit, bumpsEpoch: true).Result.ErrorCode);
        Assert.Equal($"{state}", _fixture.GetState("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Unknown_id_and_wrong_producer_id_are_rejected(bool bumpsEpoch)
    {
        Assert.Equal(Mapping, _fixture.End("nobody", 5, 4, commit: true, bumpsEpoch).Result.ErrorCode);
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 0));
        Assert.Equal(Mapping, _fixture.End("a", 6, 4, commit: true, bumpsEpoch).Result.ErrorCode);
        Assert.Equal("Ongoing", _fixture.GetState("a"));
    }

    [Fact]
    public void Commit_bumps_the_epoch_returns_it_and_uses_it_for_markers()
    {
        _fixture.Init("a");
        _fixture.Add("a", 1000, 0, 2, 2, 0);
        var response = _fixture.End("a", 1000, 0, commit: true).Result;
        Assert.Equal((1000L, 1), (response.ProducerId, (int)response.ProducerEpoch));
        var order = _fixture.Written.Single();
        Assert.True(order.IsCommit);
        Assert.Equal((1000L, 1, 2, 7), (order.ProducerId, (int)order.Epoch, (int)order.TransactionVersion, order.CoordinatorEpoch));
        Assert.Equal(TransactionFixture.At(0, 2), order.Partitions);
        Assert.Equal("CompleteCommit", _fixture.GetState("a"));
        Assert.Equal(Fenced, _fixture.Add("a", 1000, 0, 2, 1));
        Assert.Equal(Ok, _fixture.Add("a", 1000, 1, 2, 1));

        // A late EndTxn for the previous transaction must not end this one.
        Assert.Equal(Fenced, _fixture.End("a", 1000, 0, commit: true).Result.ErrorCode);
        Assert.Equal("Ongoing", _fixture.GetState("a"));
    }

    [Fact]
    public void Without_epoch_bump_markers_have_the_epoch_of_the_records()
    {
        _fixture.Init("a");
        _fixture.Add("a", 1000, 0, 0, 0);
        var response = _fixture.End("a", 1000, 0, commit: true, bumpsEpoch: false).Result;
        Assert.Equal((-1L, -1), (response.ProducerId, (int)response.ProducerEpoch));
        Assert.Equal((0, 0), ((int)_fixture.Written.Single().Epoch, (int)_fixture.Written.Single().TransactionVersion));
        Assert.Equal(0, _fixture.Describe("a").ProducerEpoch);
    }

    [Fact]
    public void Epoch_exhaustion_assigns_a_new_producer_id_that_a_retry_also_receives()
    {
        const short Last = short.MaxValue - 1;
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, Last, 0));
        _fixture.AutoMarkers = false;
        var response = _fixture.End("a", 5, Last, commit: true).Result;
        Assert.Equal((1000L, 0), (response.ProducerId, (int)response.ProducerEpoch));

        // The producer cannot use its new ID until the markers are written.
        Assert.Equal(Busy, _fixture.Add("a", 1000, 0, 2, 1));
        Assert.Equal((5L, short.MaxValue), (_fixture.MarkerRequests.Peek().Order.ProducerId, _fixture.MarkerRequests.Peek().Order.Epoch));
        _fixture.CompleteMarkers();
        Assert.Equal(-1, _fixture.Log.Records[^1].Value!.NextProducerId);
        Assert.Equal(Mapping, _fixture.End("a", 5, 3, commit: true).Result.ErrorCode);
        var retry = _fixture.End("a", 5, Last, commit: true).Result;
        Assert.Equal((Ok, 1000L, 0), (retry.ErrorCode, retry.ProducerId, (int)retry.ProducerEpoch));
        Assert.Equal(Invalid, _fixture.End("a", 5, Last, commit: false).Result.ErrorCode);
        Assert.Equal(Ok, _fixture.Add("a", 1000, 0, 2, 1));
        Assert.Equal(Mapping, _fixture.Add("a", 5, Last, 2, 1));
    }

    /// <summary>A producer with that epoch could start a transaction that no marker can end.</summary>
    [Fact]
    public void Fencing_epoch_is_never_returned_to_a_late_EndTxn()
    {
        _fixture.LoadRecord("a", Value(TransactionState.CompleteAbort, short.MaxValue));
        Assert.Equal(Fenced, _fixture.End("a", 5, TransactionValue.MaxIssuedEpoch, commit: false).Result.ErrorCode);
        _fixture.LoadRecord("b", Value(TransactionState.CompleteAbort, TransactionValue.MaxIssuedEpoch));
        Assert.Equal(Ok, _fixture.End("b", 5, TransactionValue.MaxIssuedEpoch - 1, commit: false).Result.ErrorCode);
    }

    [Fact]
    public void Epoch_bump_is_rejected_at_transaction_version_0()
    {
        _fixture.Level = 0;
        _fixture.Init("a");
        Assert.Equal(ErrorCode.UnsupportedVersion, _fixture.Add("a", 1000, 0, 2, 0));
        Assert.Equal(Ok, _fixture.Add("a", 1000, 0, 0, 0));
        Assert.Equal(ErrorCode.UnsupportedVersion, _fixture.End("a", 1000, 0, commit: true).Result.ErrorCode);
        Assert.Equal(Ok, _fixture.End("a", 1000, 0, commit: true, bumpsEpoch: false).Result.ErrorCode);
    }

    [Fact]
    public void Response_and_markers_wait_until_the_decision_is_committed()
    {
        _fixture.Init("a");
        _fixture.Add("a", 1000, 0, 2, 0);
        _fixture.AutoCommit = false;
        var response = _fixture.End("a", 1000, 0, commit: true);
        Assert.False(response.HasValue);
        Assert.Empty(_fixture.Written);
        _fixture.Commit();
        Assert.Equal(Ok, response.Result.ErrorCode);
        Assert.Single(_fixture.Written);
    }

    [Fact]
    public void Decision_lost_with_the_leadership_writes_no_marker()
    {
        _fixture.Init("a");
        _fixture.Add("a", 1000, 0, 2, 0);
        _fixture.AutoCommit = false;
        var response = _fixture.End("a", 1000, 0, commit: true);
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        Assert.Equal(ErrorCode.NotCoordinator, response.Result.ErrorCode);
        _fixture.Commit();
        Assert.Empty(_fixture.Written);
    }

    private void AssertEndTxn(TransactionState state, short epoch, bool commit, bool bumpsEpoch, ErrorCode expected, TransactionState after)
    {
        _fixture.AutoMarkers = false;
        _fixture.LoadRecord(
            "a",
            Value(state, 4, state is TransactionState.Ongoing or TransactionState.PrepareCommit or TransactionState.PrepareAbort ? [0] : [])
        );
        _fixture.AutoCommit = true;
        var response = _fixture.End("a", 5, epoch, commit, bumpsEpoch).Result;
        Assert.Equal(expected, response.ErrorCode);

        // A transaction without partitions completes immediately.
        var expectedState =
            after == TransactionState.PrepareAbort && state is not (TransactionState.Ongoing or TransactionState.PrepareAbort)
                ? TransactionState.CompleteAbort
                : after;
        Assert.Equal(expectedState.ToString(), _fixture.GetState("a"));
        if (bumpsEpoch && expected == Ok)
        {
            Assert.Equal(epoch + 1, response.ProducerEpoch);
        }
    }
}
